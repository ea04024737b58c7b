//! APPEND and SUBTRACT of IncrementalAlterConfigs (Kafka: `ConfigAdminManager`, `ConfigurationControlManager`).
//! Both take one pass, because clients may send long lists.

use std::collections::{BTreeMap, BTreeSet};

/// Java's `String.split(",")`: empty texts at the end are dropped, unless there is nothing else.
pub fn java_split(text: &str) -> Vec<&str> {
    match text.trim_end_matches(',') {
        "" if text.is_empty() => vec![""],
        "" => Vec::new(),
        rest => rest.split(',').collect(),
    }
}

/// Adds the elements of `more` that are not in `elements`, and joins all with commas.
pub fn appended<'a>(elements: Vec<&'a str>, more: impl IntoIterator<Item = &'a str>) -> String {
    let mut known: BTreeSet<&str> = elements.iter().copied().collect();
    let mut all = elements;
    all.extend(more.into_iter().filter(|element| known.insert(element)));
    all.join(",")
}

/// Removes the elements of `less` and joins the others with commas. Each mention removes one element, the first.
pub fn subtracted<'a>(elements: Vec<&'a str>, less: impl IntoIterator<Item = &'a str>) -> String {
    let mut mentions: BTreeMap<&str, usize> = BTreeMap::new();
    less.into_iter().for_each(|element| *mentions.entry(element).or_default() += 1);
    let mut stays = elements;
    stays.retain(|element| match mentions.get_mut(element) {
        Some(left) if *left > 0 => {
            *left -= 1;
            false
        }
        _ => true,
    });
    stays.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_split_as_java_splits_them() {
        assert_eq!(java_split(""), [""]);
        assert_eq!(java_split("a"), ["a"]);
        assert_eq!(java_split("a,,b,"), ["a", "", "b"]);
        assert_eq!(java_split(",,"), [""; 0]);
        assert_eq!(java_split(",a"), ["", "a"]);
    }

    #[test]
    fn elements_are_added_once_and_removed_once_per_mention() {
        assert_eq!(appended(vec!["a", "b", "a"], ["b", "c", "c", "a"]), "a,b,a,c");
        assert_eq!(appended(Vec::new(), ["x"]), "x");
        assert_eq!(subtracted(vec!["a", "b", "a", "c"], ["a", "d"]), "b,a,c");
        assert_eq!(subtracted(vec!["a", "b", "a"], ["a", "a", "a"]), "b");
    }
}
