//go:build !race && !soak

package branches

import "time"

const desksOfTen, chainSteps = 3, 8

const partitionTime = 2 * time.Second
