//go:build !race && !soak

package branches

const desksOfTen, randomSteps = 3, 8
