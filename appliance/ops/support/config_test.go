package support

import (
	"reflect"
	"regexp"
	"testing"

	"bellwether/appliance/config"
)

// A field that is named like a secret must be removed, unless it is known to name a file.
func TestTheConfigurationIsShownWithoutSecrets(t *testing.T) {
	secret, file := regexp.MustCompile(`(Secret|Password|Token|Key)$`), regexp.MustCompile(`^\.(TLS|Diameter)\.Key$`)
	var cfg config.Config
	filled := map[string]reflect.Value{}
	var fill func(path string, v reflect.Value)
	fill = func(path string, v reflect.Value) {
		switch {
		case !v.CanSet():
		case v.Kind() == reflect.Struct:
			for i := range v.NumField() {
				fill(path+"."+v.Type().Field(i).Name, v.Field(i))
			}
		case secret.MatchString(path) && !file.MatchString(path):
			v.Set(reflect.ValueOf("secret").Convert(v.Type()))
			filled[path] = v
		}
	}
	if fill("", reflect.ValueOf(&cfg).Elem()); len(filled) == 0 {
		t.Fatal("no secret was found")
	}
	cfg = withoutSecrets(cfg)
	for path, v := range filled {
		if !v.IsZero() {
			t.Errorf("%s is in the bundle", path)
		}
	}
}
