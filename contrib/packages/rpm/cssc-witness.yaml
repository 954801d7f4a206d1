depends: []
