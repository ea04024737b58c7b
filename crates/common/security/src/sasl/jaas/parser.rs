//! The grammar of JAAS entries and files. Kafka: `JaasConfig`; Java: `ConfigFile`.

use std::collections::BTreeMap;

use klamm_config::sasl::Secret;

use super::tokens::{SyntaxFault, Token, Tokens};

/// They say what Java does when a login fails, and have no effect on one entry.
const CONTROL_FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// One login module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JaasEntry {
    pub class: String,
    pub options: BTreeMap<String, Secret>,
}

impl JaasEntry {
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(Secret::expose)
    }

    /// The options whose names begin with `prefix`, without it.
    pub fn with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a Secret)> {
        self.options.iter().filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value)))
    }
}

/// Parses the value of `sasl.jaas.config`.
///
/// # Errors
/// The text is not a sequence of entries.
pub fn parse_entries(text: &str) -> Result<Vec<JaasEntry>, SyntaxFault> {
    entries(&mut Tokens::new(text), &Token::End)
}

/// Parses a file: its sections by name.
pub fn parse_sections(text: &str) -> Result<BTreeMap<String, Vec<JaasEntry>>, SyntaxFault> {
    let mut tokens = Tokens::new(text);
    let mut sections = BTreeMap::new();
    loop {
        let name = match tokens.next()? {
            Token::End => return Ok(sections),
            Token::Symbol(';') => continue,
            Token::Text(name) if !sections.contains_key(&name) => name,
            Token::Text(_) => return Err(tokens.fault("there is already a section with this name")),
            Token::Symbol(_) => return Err(tokens.fault("expected the name of a section")),
        };
        if tokens.next()? != Token::Symbol('{') {
            return Err(tokens.fault("expected { after the name of a section"));
        }
        sections.insert(name, entries(&mut tokens, &Token::Symbol('}'))?);
    }
}

fn entries(tokens: &mut Tokens<'_>, end: &Token) -> Result<Vec<JaasEntry>, SyntaxFault> {
    let mut entries = Vec::new();
    loop {
        match tokens.next()? {
            token if token == *end => return Ok(entries),
            Token::Text(class) => entries.push(entry(tokens, class)?),
            Token::End => return Err(tokens.fault("a section is not closed with }")),
            Token::Symbol(_) => return Err(tokens.fault("expected the class of a login module")),
        }
    }
}

fn entry(tokens: &mut Tokens<'_>, class: String) -> Result<JaasEntry, SyntaxFault> {
    let is_flag = |word: &str| CONTROL_FLAGS.iter().any(|flag| flag.eq_ignore_ascii_case(word));
    if !matches!(tokens.next()?, Token::Text(word) if is_flag(&word)) {
        return Err(tokens.fault("expected `required` after the class of the login module"));
    }
    let mut options = BTreeMap::new();
    loop {
        let name = match tokens.next()? {
            Token::Symbol(';') => return Ok(JaasEntry { class, options }),
            Token::Text(name) => name,
            Token::End | Token::Symbol('}') => {
                return Err(tokens.fault("the entry does not end with a semicolon"));
            }
            Token::Symbol(_) => return Err(tokens.fault("expected the name of an option")),
        };
        if tokens.next()? != Token::Symbol('=') {
            return Err(tokens.fault("expected = after the name of an option"));
        }
        let Token::Text(value) = tokens.next()? else {
            return Err(tokens.fault("expected the value of an option"));
        };
        options.insert(name, Secret::new(value));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(text: &str) -> String {
        let entries = parse_entries(&format!("a.B required x = {text} ;")).expect(text);
        entries[0].option("x").expect("the option").to_owned()
    }

    #[test]
    fn values_are_read_as_in_java() {
        for (text, expected) in [
            (r#""a b;=//c""#, "a b;=//c"),
            (r#"'a"b'"#, "a\"b"),
            (r#""a\"b\\c\n\101\08\q\477""#, "a\"b\\c\nA\08q'7"),
            ("alice-secret_1.$", "alice-secret_1.$"),
            ("/* no */ true // no\n", "true"),
            ("word/*no*/", "word"),
            ("\"\u{e4}\u{20ac}\"", "\u{e4}\u{20ac}"),
            ("\"\"", ""),
        ] {
            assert_eq!(value(text), expected, "{text}");
        }
    }

    #[test]
    fn files_are_read_as_people_save_them() {
        let text = "\u{feff}// users\r\nsasl_ssl.KafkaServer{\r\n\ta.B REQUIRED\r\n x=\"1\";\r\n c.D optional;\r\n};\r\nClient {}";
        let sections = parse_sections(text).expect("a valid file");
        let classes = Vec::from_iter(sections["sasl_ssl.KafkaServer"].iter().map(|entry| &*entry.class));
        assert_eq!((classes, sections["Client"].len()), (vec!["a.B", "c.D"], 0));
    }

    #[test]
    fn faults_have_a_position_and_quote_nothing() {
        for (text, told) in [
            ("a.B required x=\"hunter2\"", "the entry does not end with a semicolon (line 1, column 25)"),
            ("a.B required\n x=\"hunter2;", "a quotation mark is not closed (line 2, column 4)"),
            ("a.B required x=\"hun\"ter2;", "expected = after the name of an option (line 1, column 25)"),
            ("a.B x=hunter2;", "expected `required` after the class of the login module (line 1, column 5)"),
            ("a.B required x=;", "expected the value of an option (line 1, column 16)"),
        ] {
            assert_eq!(parse_entries(text).map_err(|fault| fault.to_string()), Err(told.to_owned()));
        }
        for text in ["A { a.B required; ", "A {}; A {};", "a.B required;", "{"] {
            assert!(parse_sections(text).is_err(), "{text}");
        }
    }
}
