//! Paths as Kafka's tool prints and resolves them (Java: `java.io.File`).

use klamm_tool_base::exception::Exception;

/// One of `--files`, or another file of the same segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FilePath {
    text: String,
}

impl FilePath {
    /// Doubled slashes become one, and one at the end is dropped.
    pub fn new(text: &str) -> FilePath {
        let mut path = String::with_capacity(text.len());
        for letter in text.chars() {
            if letter != '/' || !path.ends_with('/') {
                path.push(letter);
            }
        }
        if path.len() > 1 && path.ends_with('/') {
            path.pop();
        }
        FilePath { text: path }
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The name after the last slash.
    pub fn name(&self) -> &str {
        self.text.rsplit('/').next().unwrap_or_default()
    }

    /// The name from its last dot on.
    pub fn suffix(&self) -> Option<&str> {
        let name = self.name();
        name.rfind('.').map(|dot| &name[dot..])
    }

    /// The offset that the name begins with.
    ///
    /// # Errors
    /// Java's exception for a text that is not a number.
    pub fn base_offset(&self) -> Result<i64, Exception> {
        let stem = self.stem();
        stem.parse().map_err(|_| not_a_number(stem))
    }

    /// The path, preceded by the working directory unless it begins with a slash.
    pub fn absolute(&self) -> String {
        if self.text.starts_with('/') {
            return self.text.clone();
        }
        let directory = std::env::current_dir().unwrap_or_default();
        let directory = directory.to_string_lossy();
        if self.text.is_empty() {
            return directory.into_owned();
        }
        format!("{}/{}", directory.trim_end_matches('/'), self.text)
    }

    /// The file of the same segment that has another suffix.
    pub fn with_suffix(&self, suffix: &str) -> FilePath {
        let absolute = self.absolute();
        let directory = absolute.rsplit_once('/').map_or("", |(directory, _)| directory);
        FilePath { text: format!("{directory}/{}{suffix}", self.stem()) }
    }

    /// The name up to its first dot.
    fn stem(&self) -> &str {
        self.name().split('.').next().unwrap_or_default()
    }
}

/// `java.lang.NumberFormatException`.
pub fn not_a_number(text: &str) -> Exception {
    Exception::new("java.lang.NumberFormatException", format!("For input string: \"{text}\""))
}

/// The paths of `--files` (Java: `String.split`, which drops empty ones at the end).
pub fn split(list: &str) -> Vec<FilePath> {
    let kept = list.trim_end_matches(',');
    if kept.is_empty() && !list.is_empty() {
        return Vec::new();
    }
    kept.split(',').map(FilePath::new).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_those_of_java() {
        let path = FilePath::new("/data//t-0///00000000000000000007.index");
        assert_eq!(path.as_str(), "/data/t-0/00000000000000000007.index");
        assert_eq!((path.name(), path.suffix()), ("00000000000000000007.index", Some(".index")));
        assert_eq!(path.base_offset(), Ok(7));
        assert_eq!(path.with_suffix(".log").as_str(), "/data/t-0/00000000000000000007.log");
        assert_eq!(FilePath::new("a/").as_str(), "a");
        assert_eq!(FilePath::new("/").as_str(), "/");
        assert_eq!(FilePath::new("dir.d/name").suffix(), None);
        assert!(FilePath::new("7.log").absolute().ends_with("/7.log"));
        let odd = FilePath::new("é.1.log").base_offset().expect_err("no number");
        assert_eq!(odd.to_string(), "java.lang.NumberFormatException: For input string: \"é\"");
    }

    #[test]
    fn lists_are_split_as_in_java() {
        let names = |list| split(list).iter().map(|path| path.as_str().to_owned()).collect::<Vec<_>>();
        assert_eq!(names("a,b"), ["a", "b"]);
        assert_eq!(names(",a,,b,,"), ["", "a", "", "b"]);
        assert_eq!(names(""), [""]);
        assert_eq!(names(",,"), [] as [&str; 0]);
    }
}
