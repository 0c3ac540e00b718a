package clustergossip_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	cg "github.com/cluster-gossip/cluster-gossip/bindings/go"
)

func TestEnumerationsMarshalAsNames(t *testing.T) {
	for value, expected := range map[any]string{
		cg.KindLog:                              `"Log"`,
		cg.KindEntryChanged | cg.KindMemberDead: `"EntryChanged|MemberDead"`,
		cg.Kind(0):                              `"0"`,
		cg.MemberSuspect:                        `"suspect"`,
		cg.MemberStatus(99):                     `"99"`,
		cg.StateJoined:                          `"joined"`,
		cg.MergeMax:                             `"max"`,
		cg.ConsensusLost:                        `"lost"`,
		cg.ViewAdded:                            `"added"`,
		cg.ErrTimeout:                           `"GOSSIP_ERR_TIMEOUT"`,
	} {
		if text, err := json.Marshal(value); err != nil || string(text) != expected {
			t.Errorf("%v is %s, %v", value, text, err)
		}
		number, err := json.Marshal(reflect.ValueOf(value).Convert(reflect.TypeFor[int64]()).Int())
		must(t, err)
		for _, text := range []string{expected, strings.ToUpper(expected), string(number)} {
			back := reflect.New(reflect.TypeOf(value))
			err := json.Unmarshal([]byte(text), back.Interface())
			if err != nil || back.Elem().Interface() != value {
				t.Errorf("%s is read as %v, %v", text, back.Elem(), err)
			}
		}
	}
	for _, text := range []string{"", "Log|Nothing", "-1", "4294967296"} {
		fails(t, text, new(cg.Kind).UnmarshalText([]byte(text)), cg.ErrInvalidArgument)
	}
}

func TestJSONMarshalsAsItself(t *testing.T) {
	text, err := json.Marshal([]cg.Value{cg.JSON(`{"a":[1]}`), cg.JSON(nil), cg.Bytes("a")})
	if err != nil || string(text) != `[{"a":[1]},null,"YQ=="]` {
		t.Errorf("%s, %v", text, err)
	}
	var values []cg.JSON
	must(t, json.Unmarshal([]byte(`[{"a":1}, "MTIz", [1], "eyJhIjoxfQ=="]`), &values))
	expected := []cg.JSON{cg.JSON(`{"a":1}`), cg.JSON(`"MTIz"`), cg.JSON(`[1]`), cg.JSON(`{"a":1}`)}
	if !reflect.DeepEqual(values, expected) {
		t.Errorf("%s", values)
	}
}

func TestJSONRoundTripsAndPrintsAsText(t *testing.T) {
	for _, text := range []string{`"eyJhIjoxfQ=="`, `"W10="`, `"\ne30="`, `"MTIz"`, `""`, `[1]`} {
		stored, err := json.Marshal(cg.JSON(text))
		must(t, err)
		var back cg.JSON
		var original, foreign any
		must(t, json.Unmarshal(stored, &back))
		must(t, json.Unmarshal(stored, &foreign))
		must(t, cg.JSON(text).Into(&original))
		if fmt.Sprint(back) != text || !reflect.DeepEqual(foreign, original) {
			t.Errorf("%s is stored as %s and read as %v", text, stored, back)
		}
	}
}

func TestLargeFloatReadsAsUint64(t *testing.T) {
	if number, err := cg.As[uint64](cg.Float(1e19)); number != 1e19 {
		t.Errorf("1e19 is read as %d, %v", number, err)
	}
	_, err := cg.As[uint64](cg.Float(1 << 64))
	fails(t, "2^64", err, cg.ErrWrongType)
}

func TestConfigFromJSON(t *testing.T) {
	var config cg.Config
	first, second := silentSeed(t), silentSeed(t)
	must(t, json.Unmarshal([]byte(`{"seeds": ["`+first+`", "`+second+`"], "rumors": false,
		"tags": {"port": 8080, "canary": true}, "max_members": 1e6, "zone": null}`), &config))
	expectSettings(t, open(t, config), map[string]string{"seeds": first + "," + second,
		"rumors": "off", "tags": "canary=true,port=8080", "max_members": "1000000"})
}

func expectSettings(t *testing.T, node *cg.Node, settings map[string]string) {
	t.Helper()
	for name, expected := range settings {
		if found, err := node.Setting(name); err != nil || found != expected {
			t.Errorf("%s is %q, not %q: %v", name, found, expected, err)
		}
	}
}
