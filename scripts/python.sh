# shellcheck shell=bash
# The virtual environment of the tests and the linters. Source this in the repository root.

etalon_venv=$PWD/build/venv
etalon_uwsgi_version=2.0.31

# etalon_venv_update NAME STATE COMMAND...: runs the command unless its last success was with this state. Other runs wait meanwhile.
etalon_venv_update() (
  mkdir -p "${etalon_venv%/*}" && exec 9>"$etalon_venv.lock" && flock 9 || exit
  [ "$(cat "$etalon_venv/$1.state" 2>/dev/null)" != "$2" ] || exit 0
  rm -f "$etalon_venv/$1.state"
  "${@:3}" 9>&- && echo "$2" >"$etalon_venv/$1.state"
)

etalon_pip_install() { "$etalon_venv/bin/python3" -m pip install -q --disable-pip-version-check --no-deps "$@"; }

etalon_venv_create() {
  echo "etalon: installing Python packages into build/venv"
  "$1" -m venv --clear "$etalon_venv" && etalon_pip_install --only-binary :all: -r scripts/requirements.txt
}

# Creates build/venv unless it is current, and puts it first on the PATH.
etalon_python() {
  local python path=:$PATH:
  path=${path//":$etalon_venv/bin:"/:}
  path=${path:1:-1}
  python=$(PATH=$path python3 -c '
import os, sys
if sys.version_info < tuple(map(int, sys.argv[1].split("."))):
    sys.exit("etalon: python3 is version %s; %s or newer is needed" % (sys.version.split()[0], sys.argv[1]))
print(os.path.realpath(sys.executable))' "$(<.python-version)") || return
  # An environment contains its own path and that of its interpreter.
  etalon_venv_update packages "$etalon_venv $python $(<scripts/requirements.txt)" etalon_venv_create "$python" || return
  export PATH=$etalon_venv/bin:$path
}

# uWSGI is built as an extension module, because its program needs a libpython, which not every Python has.
etalon_uwsgi_build() (
  echo "etalon: compiling uWSGI $etalon_uwsgi_version into build/venv"
  work=$(mktemp -d) && cd "$work" || exit
  trap 'rm -rf "$work"' EXIT
  "$etalon_venv/bin/python3" -m pip download -q --disable-pip-version-check --no-deps --no-build-isolation --no-binary :all: \
    "uwsgi==$etalon_uwsgi_version" && tar -xf ./*.tar.gz --strip-components 1 && mv setup.pyuwsgi.py setup.py &&
    UWSGI_PROFILE=pyonly UWSGI_EMBED_PLUGINS=gevent APPEND_CFLAGS=-O0 etalon_pip_install --no-build-isolation .
)

# Like etalon_python, and adds uWSGI as the command `pyuwsgi`.
etalon_uwsgi() { etalon_python && etalon_venv_update uwsgi "$etalon_uwsgi_version" etalon_uwsgi_build; }
