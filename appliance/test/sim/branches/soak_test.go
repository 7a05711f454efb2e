//go:build soak

package branches

import "time"

const desksOfTen, randomSteps = 10, 60

const partitionTime = 20 * time.Second
