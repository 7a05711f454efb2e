//go:build soak

package branches

const desksOfTen, randomSteps = 10, 60
