package packagelock

import (
	"testing"
	"testing/fstest"
)

func TestUnitsThatDpkgConcerns(t *testing.T) {
	t.Parallel()
	dpkg := fstest.MapFS{}
	for name, text := range map[string]string{
		"updates/0000":            "Package: nginx\nStatus: install ok half-configured\nArchitecture: amd64\n",
		"updates/0001":            "Package: vendor\nStatus: install ok unpacked\nArchitecture: amd64\nDescription: replaces redis-server\n",
		"updates/0002":            "Package: redis-server\nStatus: install ok half-configured\n",
		"updates/0003":            "Package: redis-server\nStatus: install ok installed\n",
		"info/nginx.prerm":        "# unlike haproxy\ninvoke-rc.d nginx stop\n",
		"info/vendor:amd64.list":  "/lib/systemd/system/shop@.service\n/etc/vendor/haproxy.conf\n",
		"info/redis-server.prerm": "deb-systemd-invoke stop 'redis-server.service'\n",
		"tmp.ci/preinst":          "deb-systemd-invoke stop 'mariadb.service'\n",
	} {
		dpkg[name] = &fstest.MapFile{Data: []byte(text)}
	}
	for unit, want := range map[string]bool{
		"nginx.service": true, "shop@1.service": true, "mariadb.service": true, "mariadb@a.socket": true,
		"redis-server.service": false, "haproxy.service": false, "db.service": false,
	} {
		if got := concerns(dpkg, []string{unit}); got != want {
			t.Errorf("%s: got %v, want %v", unit, got, want)
		}
	}
}
