//! Matches the path of a request with that of a route.

use klamm_base::percent::decode;

/// The name in a segment such as `{name}`.
pub fn parameter(segment: &str) -> Option<&str> {
    segment.strip_prefix('{')?.strip_suffix('}')
}

/// The values of the parameters, if `path` matches. A `~` in front of a value is dropped: with it, a path can contain `..`,
/// the empty name, and names that are fixed segments of other routes.
pub fn matches(pattern: &str, path: &str) -> Option<Vec<(String, String)>> {
    let mut segments = path.split('/');
    let mut values = Vec::new();
    for expected in pattern.split('/') {
        match (parameter(expected), segments.next()?) {
            (None, segment) if segment == expected => {}
            (None, _) | (_, "") => return None,
            (Some(name), segment) => {
                let value = decode(segment)?;
                values.push((name.to_owned(), value.strip_prefix('~').unwrap_or(&value).to_owned()));
            }
        }
    }
    segments.next().is_none().then_some(values)
}

/// The rank of a pattern. The matching pattern with the least rank applies: fixed segments come before parameters.
pub fn rank(pattern: &str) -> Vec<bool> {
    pattern.split('/').map(|segment| parameter(segment).is_some()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_can_hold_any_name() {
        let id = |path| matches("/groups/{id}/lag", path).map(|mut values| values.remove(0).1);
        for (segment, name) in [("a.b", "a.b"), ("~..", ".."), ("~", ""), ("~~a", "~a"), ("a%2Fb+", "a/b+")] {
            assert_eq!(matches("/{id}", &format!("/{segment}")), Some(vec![("id".into(), name.into())]));
        }
        assert_eq!(id("/groups/a/lag").as_deref(), Some("a"));
        for path in ["/groups//lag", "/groups/a", "/groups/a/lag/", "/groups/%ff/lag", "/topics/a/lag"] {
            assert_eq!(id(path), None, "{path}");
        }
        assert!(rank("/groups/lag") < rank("/groups/{id}"));
    }
}
