//go:build soak

package branches

import "time"

const desksOfTen = 10

const partitionTime = 20 * time.Second
