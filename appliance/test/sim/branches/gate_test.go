//go:build !race && !soak

package branches

import "time"

const desksOfTen = 3

const partitionTime = 2 * time.Second
