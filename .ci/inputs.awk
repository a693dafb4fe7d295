# Reads the output of sha256sum for all files, and prints the lines of those that the paths in the variable "roots" lead to.
# A folder leads to its files. A project leads to its folder, to the settings above it, and to all that it includes or imports.
# Conditions are ignored and a wildcard stands for its whole folder, so the result may hold too much.

function parent(path,    names, count) {
  count = split(path, names, "/")
  return count > 1 ? substr(path, 1, length(path) - length(names[count]) - 1) : "."
}

function normalize(path,    names, count, kept, depth, i, result) {
  count = split(path, names, /[\/\\]/)
  for (i = 1; i <= count; i++) {
    if (names[i] == "..") depth--
    else if (names[i] != "." && names[i] != "") kept[++depth] = names[i]
  }
  for (i = 1; i <= depth; i++) result = result (i > 1 ? "/" : "") kept[i]
  return depth > 0 ? result : "."
}

# "project" is the folder of the project that is being read.
function add(path, project) {
  path = normalize(path)
  wanted[path] = 1
  if (!(path in exists)) return
  if (path ~ /\.csproj$/) add_project(path)
  else if (path ~ /\.(props|targets)$/) read_references(path, project)
}

function add_project(file,    project, folder) {
  project = parent(file)
  if ((file, project) in was_read) return
  wanted[project] = 1
  read_references(file, project)
  for (folder = file; folder != "."; ) {
    folder = parent(folder)
    add(folder "/Directory.Build.props", project)
    add(folder "/Directory.Build.targets", project)
    add(folder "/Directory.Packages.props", project)
    add(folder "/.editorconfig", project)
  }
}

function text_of(file,    line, text) {
  while ((getline line < file) > 0) text = text " " line
  close(file)
  return text
}

function read_references(file, project,    text, attribute, paths, count, i, base) {
  if ((file, project) in was_read) return
  was_read[file, project] = 1
  text = text_of(file)
  while (match(text, /[ \t](Include|Projects?)="[^"]*"/)) {
    split(substr(text, RSTART, RLENGTH), attribute, "\"")
    text = substr(text, RSTART + RLENGTH)
    # MSBuild resolves an import from the importing file, and an item from the project.
    base = attribute[1] ~ /Project=/ ? parent(file) : project
    count = split(attribute[2], paths, / *; */)
    for (i = 1; i <= count; i++) add_reference(paths[i], base, file, project)
  }
}

function add_reference(path, base, file, project) {
  if (sub(/^.*\$\(MSBuildThisFileDirectory\)/, "", path)) base = parent(file)
  # Only MSBuild knows where another property leads, or which projects a wildcard finds.
  if (path ~ /\$\(/ || path ~ /[*?].*\.(csproj|props|targets)$/) wanted["."] = 1
  sub(/[^\/\\]*[*?].*/, "", path)
  add(base "/" path, project)
}

function is_wanted(path,    answer) {
  if (path in answers) return answers[path]
  answer = (path in wanted) || (path != "." && is_wanted(parent(path)))
  return answers[path] = answer
}

{
  lines[NR] = $0
  files[NR] = substr($0, 67)
  for (path = files[NR]; !(path in exists); path = parent(path)) exists[path] = 1
}

END {
  count = split(roots, root, " ")
  for (i = 1; i <= count; i++) {
    if (!(root[i] in exists)) {
      print "the input " root[i] " does not exist" > "/dev/stderr"
      exit 1
    }
    add(root[i], ".")
  }
  for (i = 1; i <= NR; i++) if (is_wanted(files[i])) print lines[i]
}
