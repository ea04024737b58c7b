//! Whether a record matches a filter. Searches ignore case; comparisons are exact, and numeric between numbers.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::cmp::Ordering;

use bytes::Bytes;
use klamm_operations::Result;
use klamm_schema::Document;

use super::decode::{Decoded, Format, FormatChoice, Part};
use super::terms::{self, Target, Term, Test};

pub struct Filter(Vec<Vec<Term>>);

/// A record, of which only the parts that the filter reads are decoded.
pub struct Candidate<'a> {
    pub key: Option<Field<'a>>,
    pub value: Option<Field<'a>>,
    pub headers: &'a [(Bytes, Option<Bytes>)],
}

/// A key or value, with the forms that several terms share.
pub struct Field<'a> {
    decoded: Decoded<'a>,
    searchable: OnceCell<String>,
    document: OnceCell<Option<Document>>,
}

impl Filter {
    pub fn parse(text: &str) -> Result<Filter> {
        terms::parse(text).map(Filter)
    }

    pub fn reads(&self, part: Part) -> bool {
        self.0.iter().flatten().any(|term| match &term.target {
            Target::Anywhere => true,
            Target::Part(named, _) => *named == part,
            Target::Header(_) => false,
        })
    }

    pub fn matches(&self, record: &Candidate<'_>) -> bool {
        self.0.iter().any(|terms| terms.iter().all(|term| record.has(term) != term.is_negated))
    }
}

impl Candidate<'_> {
    fn has(&self, Term { target, test, .. }: &Term) -> bool {
        match target {
            Target::Anywhere => {
                [&self.key, &self.value].into_iter().flatten().any(|field| field.passes(test))
                    || self.has_header(None, test)
            }
            Target::Header(name) => self.has_header(name.as_deref(), test),
            Target::Part(part, path) => match if *part == Part::Key { &self.key } else { &self.value } {
                None => path.is_empty() && is_null(test),
                Some(field) if path.is_empty() => field.passes(test),
                Some(field) => field.passes_at(path, test),
            },
        }
    }

    fn has_header(&self, wanted: Option<&str>, test: &Test) -> bool {
        let passes =
            |bytes: &[u8]| Field::new(Decoded::without_schema(bytes, FormatChoice::Auto)).passes(test);
        self.headers.iter().any(|(name, value)| {
            let has_value = || value.as_deref().map_or_else(|| is_null(test) || passes(b""), passes);
            match wanted {
                Some(wanted) => name.eq_ignore_ascii_case(wanted.as_bytes()) && has_value(),
                None => passes(name) || has_value(),
            }
        })
    }
}

impl<'a> Field<'a> {
    pub fn new(decoded: Decoded<'a>) -> Field<'a> {
        Field { decoded, searchable: OnceCell::new(), document: OnceCell::new() }
    }

    fn passes(&self, test: &Test) -> bool {
        match test {
            Test::Contains(part) => self.searchable.get_or_init(|| self.to_searchable()).contains(part),
            test => passes(&self.decoded.text(), test),
        }
    }

    /// Binary data is also searched for the text in it, and JSON also without escapes like `\u00e9`.
    fn to_searchable(&self) -> String {
        let text = self.decoded.text();
        let other = match self.decoded.is_binary() {
            true => Some(String::from_utf8_lossy(self.decoded.bytes)),
            false if text.contains("\\u") => self.document().map(|json| json.to_string().into()),
            false => None,
        };
        other.map_or_else(|| text.to_lowercase(), |other| format!("{text}\0{other}").to_lowercase())
    }

    fn document(&self) -> Option<&Document> {
        self.document.get_or_init(|| Document::parse(&self.decoded.text()).ok()).as_ref()
    }

    fn passes_at(&self, path: &[String], test: &Test) -> bool {
        self.document().is_some_and(|json| self.find(json, path, test))
    }

    /// An array matches if one of its items does. The object that names the branch of an Avro union may be left out.
    fn find(&self, json: &Document, path: &[String], test: &Test) -> bool {
        let is_inside = match json {
            Document::Array(items) => items.iter().any(|item| self.find(item, path, test)),
            Document::Object(members) if self.decoded.format == Format::Avro && members.len() == 1 => {
                self.find(&members[0].1, path, test)
            }
            _ => false,
        };
        let Some((name, rest)) = path.split_first() else {
            return is_inside
                || passes(&json.as_str().map_or_else(|| json.to_string().into(), Cow::from), test);
        };
        let child = json.get(name).or_else(|| json.items()?.get(name.parse::<usize>().ok()?));
        is_inside || child.is_some_and(|child| self.find(child, rest, test))
    }
}

fn is_null(test: &Test) -> bool {
    matches!(test, Test::Compares([Ordering::Equal], operand) if operand == "null")
}

fn passes(text: &str, test: &Test) -> bool {
    match test {
        Test::Contains(part) => text.to_lowercase().contains(part),
        Test::Compares(results, operand) => compare(text, operand).is_some_and(|is| results.contains(&is)),
    }
}

/// `None` if only the operand is a number.
fn compare(text: &str, operand: &str) -> Option<Ordering> {
    if let (Ok(left), Ok(right)) = (text.parse::<i128>(), operand.parse::<i128>()) {
        return Some(left.cmp(&right));
    }
    match operand.parse::<f64>().ok().filter(|number| number.is_finite()) {
        Some(right) => text.parse::<f64>().ok()?.partial_cmp(&right),
        None => Some(text.cmp(operand)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORDER: &str = r#"{"id":9007199254740993,"city":"K\u00f6ln","total":12.50,"at":"2026-03-01","note":null,
        "url":"http://a/b","items":[{"sku":"A 1","n":2},{"sku":"B-2","n":10}]}"#;

    fn matches(filter: &str, key: Option<&[u8]>, value: Option<&[u8]>) -> bool {
        let field = |bytes| Field::new(Decoded::without_schema(bytes, FormatChoice::Auto));
        let headers = [("trace.id", Some("abc")), ("retry", None), ("trace.id", Some("second"))];
        let headers = headers.map(|(name, value)| (Bytes::from(name), value.map(Bytes::from)));
        let record = Candidate { key: key.map(field), value: value.map(field), headers: &headers };
        Filter::parse(filter).unwrap().matches(&record)
    }

    #[test]
    fn terms_select_records() {
        let matching = r#"|USER abc retry|"a 1" -"a 2"|köln|http://a/b|"n":10|key:ser-7|key=user-7|value:sku|b-2 -
            |header:trace|header:second|header.Trace.ID=abc|header.retry:|header.retry=null|-header.other:
            |value.id=9007199254740993|value.total=12.5|value.total>9|value.items.n>=10|value.items.0.sku="A 1"
            |value.at<2026-04|value.note=null|value.city:KÖ|value.id!=1|none OR user|key:none OR a OR b"#;
        let other = r#"users|"1 a"|-user|key:sku|key=user|key=USER-7|value:user|header:user|header.retry:abc
            |header.other:|value.id=9007199254740992|value.total<9|value.items.1.n=2|value.city>1|value.none:
            |key.id=1|value=null|user none|none OR -user|value.total!=12.5"#;
        for (filters, is_expected) in [(matching, true), (other, false)] {
            for filter in filters.split('|') {
                assert_eq!(matches(filter, Some(b"user-7"), Some(ORDER.as_bytes())), is_expected, "{filter}");
            }
        }
    }

    #[test]
    fn null_is_not_empty_and_binary_data_is_searched_in_both_forms() {
        assert!(matches(r#"value=null key="""#, Some(b""), None));
        assert!(!matches("key=null", Some(b""), None) && !matches("value:", None, None));
        assert!(matches("key=00ff4142 key:AB key:ff41", Some(b"\0\xffAB"), None));
    }

    #[test]
    fn faulty_filters_are_refused() {
        assert!(Filter::parse("key:\"open").is_err() && Filter::parse(&"a ".repeat(33)).is_err());
    }
}
