//! Tests of reading and writing JSON.

use super::Document;

fn fault(text: &str) -> String {
    Document::parse(text).unwrap_err().0
}

#[test]
fn order_and_numbers_are_kept() {
    let text = " {\"z\" : 1.10, \"a\":[ 1E+400,-0,null,true ],\r\n\"z\":12345678901234567890123}";
    let compact = r#"{"z":12345678901234567890123,"a":[1E+400,-0,null,true]}"#;
    assert_eq!(Document::parse(text).unwrap().to_string(), compact);
}

#[test]
fn strings_are_escaped_as_by_jackson() {
    let read = Document::parse(r#""\/\u00e9\ud83d\ude00\u001f\b\n\"\\""#).unwrap();
    assert_eq!(read.to_string(), r#""/é😀\u001F\b\n\"\\""#);
}

#[test]
fn only_relaxed_reading_accepts_comments_and_trailing_commas() {
    for text in ["\u{feff}[1]", "[1,]", "[/* é */1] // end", "[1// one\r]"] {
        assert_eq!(Document::parse_relaxed(text).unwrap().to_string(), "[1]");
        assert!(Document::parse(text).is_err(), "{text}");
    }
}

#[test]
fn faults_have_a_position() {
    assert_eq!(fault("{\n \"é\" 1}"), "invalid JSON at line 2, column 6: expected ':', found '1'");
    assert!(fault(&"[".repeat(100_000)).ends_with("it is nested more than 200 levels deep"));
    for text in ["", "01", "1.", "-", "[,]", "{a:1}", "\"a", "\"\\x\"", "\"\\", "nul", "1 2", "/* 1", "é"] {
        assert!(Document::parse_relaxed(text).is_err(), "{text}");
    }
}
