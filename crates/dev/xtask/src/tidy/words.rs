//! Paths that code must not use, above all I/O in crates without I/O; and words that no text may contain.

use super::imports::is_pure;
use crate::Findings;
use crate::modules::Module;
use crate::repo::{Crate, Repo};
use crate::rust_text::{line_of, use_paths, words};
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
    "rand::",
];

/// Exceptions of `std::net`: addresses are plain values.
const ADDRESSES: [&str; 4] =
    ["std::net::IpAddr", "std::net::Ipv4Addr", "std::net::Ipv6Addr", "std::net::SocketAddr"];

/// The only module that uses the file system.
const EXCEPTION: &str = "crates/broker/log/src/disk/real.rs";

/// Paths that no shipped code uses.
const UNFINISHED: [&str; 3] = ["todo!", "unimplemented!", "dbg!"];

/// Shipped code gives the reason instead: `.expect("why it cannot fail")`.
const UNEXPLAINED: [&str; 1] = [".unwrap()"];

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
        findings.extend(find(module, &module.text.code, &UNFINISHED));
        if !module.test {
            findings.extend(find(module, &module.text.shipped, &UNEXPLAINED));
        }
        let is_exception =
            module.file.with_extension("").starts_with(Path::new(EXCEPTION).with_extension(""));
        if is_pure(&package.name) && !module.test && !is_exception {
            findings.extend(find(module, &module.text.shipped, &IO_WORDS));
            findings.extend(find_in_groups(module));
        }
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

fn find(module: &Module, code: &str, banned: &[&str]) -> Findings {
    let hits = banned.iter().flat_map(|word| words(code, word).map(move |at| (at, word)));
    // `find_in_groups` checks the names in `std::net::{...}`.
    let hits =
        hits.filter(|(at, word)| !is_address(&code[*at..]) && !code[at + word.len()..].starts_with("::{"));
    hits.map(|(at, word)| format!("{}:{}: {word}", module.file.display(), line_of(code, at))).collect()
}

fn is_address(path: &str) -> bool {
    ADDRESSES.iter().any(|address| words(path, address).next() == Some(0))
}

/// Finds `std::fs` in `use std::{fs, ...}`.
fn find_in_groups(module: &Module) -> Findings {
    let code = &module.text.shipped;
    let paths = use_paths(code).into_iter().map(|path| path.join("::"));
    let forbidden = paths.filter(|path| {
        let named = |word: &str| path == word || path.starts_with(&format!("{word}::"));
        let written_out = |word: &str| words(code, path).any(|at| code[at..].starts_with(word));
        IO_WORDS.iter().any(|word| named(word) && !is_address(path) && !written_out(word))
    });
    forbidden.map(|path| format!("{}: {path}", module.file.display())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rust_text::RustText;

    fn findings(name: &str, file: &str, source: &str) -> Findings {
        let package = Crate { name: name.into(), folder: format!("crates/{name}").into() };
        let text = RustText::new(source.to_owned());
        check(&package, &[Module { file: file.into(), path: vec![], test: false, text }])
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
