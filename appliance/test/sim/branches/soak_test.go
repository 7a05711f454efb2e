//go:build soak

package branches

import "time"

const desksOfTen, chainSteps = 10, 12

const partitionTime = 20 * time.Second
