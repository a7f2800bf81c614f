module gostore/tools/rs

go 1.27.0

require (
	github.com/stretchr/testify v1.12.1
	gostore/chapter5 v0.0.0
)

require (
	github.com/klauspost/cpuid/v2 v2.4.2 // indirect
	github.com/klauspost/reedsolomon v1.15.0 // indirect
	go.yaml.in/yaml/v3 v3.0.6 // indirect
	golang.org/x/sys v0.51.0 // indirect
	gostore/common v0.0.0 // indirect
)

replace (
	gostore/chapter5 => ../../v5
	gostore/common => ../../common
	gostore/tests => ../../tests
	gostore/tools => ../../tools
)
