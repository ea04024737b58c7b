//! Paths that code must not use, above all I/O in crates without I/O; and words that no text may contain.

use super::imports::is_pure;
use crate::Findings;
use crate::modules::Module;
use crate::repo::{Crate, Repo, line_of};
use crate::source::{Import, Nodes, Scope, ends_with, line};
use std::path::Path;

/// Paths that shipped code of a crate without I/O must not use.
const IO_WORDS: [&str; 9] = [
    "tokio",
    "std::fs",
    "std::net",
    "std::thread",
    "std::env",
    "std::process",
    "Instant::now",
    "SystemTime::now",
    "rand",
];

/// Exceptions of `std::net`: addresses are plain values.
const ADDRESSES: [&str; 4] =
    ["std::net::IpAddr", "std::net::Ipv4Addr", "std::net::Ipv6Addr", "std::net::SocketAddr"];

/// The only module that uses the file system.
const EXCEPTION: &str = "crates/broker/log/src/disk/real.rs";

/// Macros that no code calls.
const UNFINISHED: [&str; 3] = ["todo", "unimplemented", "dbg"];

const ACTOR: &str = "the actor, such as the client, another thread, no member";
const NUMBER: &str = "the number, such as N, this number of, at most N";

/// Words of literal translations, and what to write instead. An underscore counts as a space, for names.
const TRANSLATED: [(&str, &str); 19] = [
    ("anew", "again"),
    ("anybody", ACTOR),
    ("everybody", ACTOR),
    ("lie in", "are in"),
    ("lies in", "is in"),
    ("manieth", "its number"),
    ("mend", "fix"),
    ("mends", "fixes"),
    ("nobody", ACTOR),
    ("seam", "interface"),
    ("seams", "interfaces"),
    ("so few", NUMBER),
    ("so many", NUMBER),
    ("somebody", ACTOR),
    ("stand in", "are in"),
    ("stands in", "is in"),
    ("thereby", "so"),
    ("whoever", ACTOR),
    ("whomever", ACTOR),
];

/// Places where these words are data: the list above, and names in requests whose responses were recorded.
const DATA: [&str; 3] = [
    "crates/dev/xtask/src/tidy/words.rs",
    "interop/protocol/answers/questions",
    "interop/protocol/configs/questions",
];

pub fn check(package: &Crate, modules: &[Module]) -> Findings {
    let mut findings = Findings::new();
    for module in modules {
        let mut found = Vec::new();
        for call in module.source.nodes(Scope::WithTests).macros {
            let names = UNFINISHED.iter().filter(|name| ends_with(&call.path, name));
            found.extend(names.map(|name| (line(call.bang_token.span), format!("{name}!"))));
        }
        if !module.test {
            let shipped = module.source.nodes(Scope::Shipped);
            // Shipped code gives the reason instead: `.expect("why it cannot fail")`.
            found.extend(shipped.method_calls("unwrap").map(|line| (line, ".unwrap()".to_owned())));
            let is_exception =
                module.file.with_extension("").starts_with(Path::new(EXCEPTION).with_extension(""));
            if is_pure(&package.name) && !is_exception {
                found.extend(io_paths(&shipped));
            }
        }
        found.sort();
        found.dedup();
        findings.extend(found.iter().map(|(line, word)| format!("{}:{line}: {word}", module.file.display())));
    }
    findings
}

/// Finds words of literal translations in all text files.
pub fn check_texts(repo: &Repo) -> Findings {
    let texts = repo.files.iter().filter(|file| !DATA.iter().any(|place| file.starts_with(place)));
    texts
        .filter_map(|file| Some((file, repo.text(file)?)))
        .flat_map(|(file, text)| translated(file, &text))
        .collect()
}

fn translated(file: &Path, text: &str) -> Findings {
    let text = text.to_ascii_lowercase().replace('_', " ");
    let hits =
        TRANSLATED.iter().flat_map(|(word, instead)| words(&text, word).map(move |at| (at, word, instead)));
    let finding = |(at, word, instead)| {
        let place = format!("{}:{}", file.display(), line_of(&text, at));
        format!("{place}: \"{word}\" reads like a literal translation; write {instead}")
    };
    hits.map(finding).collect()
}

/// The positions of a whole word.
fn words(text: &str, word: &str) -> impl Iterator<Item = usize> {
    text.match_indices(word).map(|(at, _)| at).filter(|&at| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + word.len()..].starts_with(char::is_alphanumeric)
    })
}

/// The line of each path that contains an entry of `IO_WORDS`, and that entry.
fn io_paths(nodes: &Nodes) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    for Import { line, path, .. } in nodes.imports() {
        let path = format!("::{}::", path.join("::"));
        let contains = |part: &&str| path.contains(&format!("::{part}::"));
        if !ADDRESSES.iter().any(contains) {
            found.extend(IO_WORDS.into_iter().filter(contains).map(|word| (line, word.to_owned())));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::Source;

    fn findings(name: &str, file: &str, source: &str) -> Findings {
        let package = Crate { name: name.into(), folder: format!("crates/{name}").into() };
        let source = Source::parse(source).unwrap();
        check(&package, &[Module { file: file.into(), path: vec![], test: false, source }])
    }

    #[test]
    fn io_is_found_only_in_crates_without_io() {
        for source in [
            "use tokio::time;",
            "fn a() { std::fs::read(b) }",
            "use std::{fmt, fs::File};",
            "use std::{fmt, thread};",
            "use std::net::{IpAddr, TcpStream};",
            "use std::net::TcpStream;",
            "use tokio::{a, b::c};",
            "fn a() { Instant::now() }",
            "fn a() { rand::random() }",
        ] {
            assert!(!findings("log", "crates/broker/log/src/segment.rs", source).is_empty(), "{source}");
            assert!(findings("server", "crates/broker/server/src/a.rs", source).is_empty(), "{source}");
            assert!(findings("log", EXCEPTION, source).is_empty(), "{source}");
        }
        assert!(
            findings("log", "a.rs", "use std::net::{IpAddr, SocketAddr};\nfn a(b: std::net::IpAddr) {}")
                .is_empty()
        );
        assert!(findings("log", "a.rs", "// tokio\nfn a() { operand::b(\"std::fs\") }").is_empty());
        assert!(findings("log", "a.rs", "#[cfg(test)]\nmod tests { use std::fs; }").is_empty());
    }

    #[test]
    fn words_of_literal_translations_are_found_in_comments_and_names() {
        let text = "# Nobody waits\nfn it_is_made_anew() {}\nso\nmany seamless amendments renew this\n";
        let findings = translated(Path::new("a.py"), text);
        let expected = [
            "a.py:2: \"anew\" reads like a literal translation; write again".to_owned(),
            format!("a.py:1: \"nobody\" reads like a literal translation; write {ACTOR}"),
        ];
        assert_eq!(findings, expected);
    }

    #[test]
    fn unwrap_without_a_reason_is_found_in_shipped_code() {
        let source = "fn a() { b.unwrap(); c.expect(\"d\"); e.unwrap_or(f) }\n#[cfg(test)]\nmod t { fn g() { h.unwrap() } }";
        assert_eq!(findings("server", "a.rs", source), ["a.rs:1: .unwrap()"]);
    }

    #[test]
    fn unfinished_code_is_found_in_every_crate() {
        assert_eq!(findings("server", "a.rs", "fn a() { todo!() }"), ["a.rs:1: todo!"]);
        assert_eq!(findings("server", "a.rs", "fn a() {\n  dbg!(b);\n unimplemented!() }").len(), 2);
    }
}
