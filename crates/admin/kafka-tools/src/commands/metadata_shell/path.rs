//! Paths with patterns: `*`, `?` and `{a,b}` in each of their names (Kafka: `GlobVisitor`, `GlobComponent`).

use klamm_tool_base::command_line::pattern::JavaPattern;

use super::node::Node;

/// A node that a path leads to.
pub struct Found<'a> {
    /// The names in its path.
    pub names: Vec<String>,
    pub node: Node<'a>,
}

impl Found<'_> {
    pub fn last_name(&self) -> &str {
        self.names.last().map_or("/", String::as_str)
    }

    pub fn absolute_path(&self) -> String {
        format!("/{}", self.names.join("/"))
    }
}

/// All nodes that `path` leads to, from the directory `from` unless it begins with a slash.
pub fn find<'a>(root: Node<'a>, from: &str, path: &str) -> Vec<Found<'a>> {
    let whole = if path.starts_with('/') { path.to_owned() } else { format!("{from}/{path}") };
    let mut found = vec![Found { names: Vec::new(), node: root }];
    for name in names(&whole) {
        found = found.iter().flat_map(|found| children(found, name)).collect();
    }
    found
}

/// The names of an absolute path, without `.` and `..`.
fn names(path: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => drop(names.pop()),
            name => names.push(name),
        }
    }
    names
}

fn children<'a>(parent: &Found<'a>, name: &str) -> Vec<Found<'a>> {
    let child = |name: &str| {
        let names = parent.names.iter().cloned().chain([name.to_owned()]).collect();
        parent.node.child(name).map(|node| Found { names, node })
    };
    match pattern(name) {
        None => child(name).into_iter().collect(),
        Some(pattern) => {
            let matching = |name: &&str| pattern.matches(name).unwrap_or(false);
            parent.node.names().into_iter().filter(matching).filter_map(child).collect()
        }
    }
}

/// The expression of a name with patterns. `None` for a plain name, which also one with an open or nested group is.
fn pattern(name: &str) -> Option<JavaPattern> {
    let mut text = String::new();
    let mut is_plain = true;
    let mut in_group = false;
    let mut letters = name.chars();
    while let Some(letter) = letters.next() {
        let special = match letter {
            '?' => ".",
            '*' => ".*",
            '{' if in_group => return None,
            '{' => "(?:",
            ',' if in_group => "|",
            '}' if in_group => ")",
            letter => {
                let escaped = if letter == '\\' { letters.next().unwrap_or(letter) } else { letter };
                text.push_str(&fancy_regex::escape(escaped.encode_utf8(&mut [0; 4])));
                continue;
            }
        };
        in_group = match letter {
            '{' => true,
            '}' => false,
            _ => in_group,
        };
        is_plain = false;
        text.push_str(special);
    }
    if is_plain || in_group { None } else { JavaPattern::new(&text).ok() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(name: &str) -> String {
        let all = ["a", "ab", "abc", "a.c", "{b", "x*"];
        let matches = |text: &&str| match pattern(name) {
            Some(pattern) => pattern.matches(text).expect("a quick pattern"),
            None => *text == name,
        };
        all.into_iter().filter(matches).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn names_have_patterns() {
        for (name, expected) in [
            ("a", "a"),
            ("a*", "a ab abc a.c"),
            ("?b", "ab {b"),
            ("a.?", "a.c"),
            ("{a,?b}", "a ab {b"),
            ("a{,b}{,c}", "a ab abc"),
            ("{b", "{b"),
            (r"*\*", "x*"),
            ("{a,{b}}", ""),
        ] {
            assert_eq!(selected(name), expected, "{name}");
        }
    }

    #[test]
    fn paths_go_up_at_most_to_the_root() {
        assert_eq!(names("/a//b/./../c/"), ["a", "c"]);
        assert_eq!(names("/../../a"), ["a"]);
    }
}
