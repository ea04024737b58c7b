//! Whether a record matches a filter. Searches ignore case; comparisons are exact, but numbers and times are
//! compared by their values.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::cmp::Ordering;
use std::collections::HashSet;

use bytes::Bytes;
use klamm_operations::Result;
use klamm_schema::Document;
use klamm_time::iso;

use super::decode::{Decoded, Format, FormatChoice, Part};
use super::terms::{self, Target, Term, Test};

const AVRO_TYPES: [&str; 9] =
    ["boolean", "int", "long", "float", "double", "bytes", "string", "array", "map"];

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

    /// The filter in words.
    pub fn reading(&self) -> String {
        let all = |terms: &Vec<Term>| Vec::from_iter(terms.iter().map(Term::to_string)).join(" and ");
        Vec::from_iter(self.0.iter().map(all)).join(", or ")
    }

    pub fn reads(&self, part: Part) -> bool {
        self.0.iter().flatten().any(|term| match &term.target {
            Target::Anywhere => true,
            Target::Part(named, _) => *named == part,
            Target::Header(_) => false,
        })
    }

    /// Whether the result may be wrong for a part whose schema is not applied. A search for text finds the strings in it.
    pub fn needs_schema(&self, part: Part) -> bool {
        self.0.iter().flatten().any(
            |term| matches!(&term.target, Target::Part(named, path) if *named == part && !path.is_empty()),
        )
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

    /// The text of the field at a path. Strings have no quotes.
    pub fn text_at(&self, path: &[String]) -> Option<String> {
        if path.is_empty() {
            return Some(self.decoded.text().into_owned());
        }
        let json = self.at(self.document()?, path).filter(|json| *json != Document::Null)?;
        Some(json.as_str().map_or_else(|| json.to_string(), str::to_owned))
    }

    /// Follows a path as [`Field::find`] does. A path through an array gives an array.
    fn at(&self, json: &Document, path: &[String]) -> Option<Document> {
        let branch = json
            .members()
            .filter(|members| self.decoded.format == Format::Avro && members.len() == 1)
            .map(|members| &members[0]);
        let Some((name, rest)) = path.split_first() else {
            let is_union =
                |(name, _): &&(String, Document)| name.contains('.') || AVRO_TYPES.contains(&name.as_str());
            return Some(branch.filter(is_union).map_or(json, |(_, inner)| inner).clone());
        };
        match (json.get(name).or_else(|| json.items()?.get(name.parse::<usize>().ok()?)), json.items()) {
            (Some(child), _) => self.at(child, rest),
            (None, Some(items)) => {
                Some(Document::Array(items.iter().filter_map(|item| self.at(item, path)).collect()))
            }
            (None, None) => self.at(&branch?.1, path),
        }
    }

    fn passes_at(&self, path: &[String], test: &Test) -> bool {
        self.document().is_some_and(|json| self.find(json, path, test, &mut HashSet::new()))
    }

    /// An array matches if one of its items does. The object that names the branch of an Avro union may be left out.
    ///
    /// So a step of the path can be used at a value or inside it. `searched` has the values and lengths of paths at which
    /// both were possible, because the number of ways to them grows exponentially with their depth.
    fn find(&self, json: &Document, path: &[String], test: &Test, searched: &mut Searched) -> bool {
        let is_union = |members: &[_]| self.decoded.format == Format::Avro && members.len() == 1;
        let inner = match json {
            Document::Array(items) => &items[..],
            Document::Object(members) if is_union(members) => std::slice::from_ref(&members[0].1),
            _ => &[],
        };
        let child = path
            .first()
            .and_then(|name| json.get(name).or_else(|| json.items()?.get(name.parse::<usize>().ok()?)));
        let has_two_ways = child.is_some() && !inner.is_empty();
        if has_two_ways && !searched.insert((std::ptr::from_ref(json), path.len())) {
            return false;
        }
        if inner.iter().any(|value| self.find(value, path, test, searched)) {
            return true;
        }
        if path.is_empty() {
            return passes(&json.as_str().map_or_else(|| json.to_string().into(), Cow::from), test);
        }
        child.is_some_and(|child| self.find(child, &path[1..], test, searched))
    }
}

/// Addresses of values, each with the length of the remaining path.
type Searched = HashSet<(*const Document, usize)>;

fn is_null(test: &Test) -> bool {
    matches!(test, Test::Compares([Ordering::Equal], operand) if operand == "null")
}

fn passes(text: &str, test: &Test) -> bool {
    match test {
        Test::Contains(part) => text.to_lowercase().contains(part),
        Test::Compares(results, operand) => compare(text, operand).is_some_and(|is| results.contains(&is)),
    }
}

/// Nanoseconds since 1970 of a date or time, which is in UTC unless it has a zone.
fn instant(text: &str) -> Option<i128> {
    text.as_bytes().get(4).filter(|byte| **byte == b'-')?;
    iso::parse_nanos(text).or_else(|| iso::parse_local_nanos(text.trim_end_matches('Z')))
}

/// The number that Avro stores for a time that is shown as `text`: days, or units of its last digit.
fn stored_number(text: &str, nanos: i128) -> Option<i64> {
    let digits =
        text.split_once('.').map(|(_, fraction)| fraction.bytes().take_while(u8::is_ascii_digit).count());
    let unit_nanos = match digits {
        None if !text.contains(':') => 86_400_000_000_000,
        Some(6) => 1000,
        Some(9) => 1,
        _ => 1_000_000,
    };
    nanos.div_euclid(unit_nanos).try_into().ok()
}

/// The number that Avro stores for a time of day such as `02:00:00.000`.
fn stored_time_of_day(text: &str) -> Option<i128> {
    let (time, fraction) =
        text.split_once('.').filter(|(time, fraction)| time.len() == 8 && fraction.len() <= 9)?;
    let seconds = time
        .split(':')
        .try_fold(0, |sum, part| Some(sum * 60 + part.parse::<i128>().ok().filter(|_| part.len() == 2)?))?;
    Some(seconds * 10_i128.pow(fraction.len() as u32) + fraction.parse::<i128>().ok()?)
}

/// Converts seconds, milliseconds, microseconds or nanoseconds since 1970 to the last. The number of digits tells the unit.
fn since_1970(number: i64) -> Option<i128> {
    let unit_nanos = match number.checked_ilog10()? {
        ..11 => 1_000_000_000,
        11..14 => 1_000_000,
        14..17 => 1000,
        _ => 1,
    };
    Some(i128::from(number) * unit_nanos)
}

/// `None` if only the operand is a number.
fn compare(text: &str, operand: &str) -> Option<Ordering> {
    if let Some(time) = instant(text) {
        match (instant(operand), operand.parse::<i64>()) {
            (Some(other), _) => return Some(time.cmp(&other)),
            (None, Ok(_year @ 1900..=2200)) => return Some(text[..4].cmp(operand)),
            (None, Ok(number @ 1_000_000_000..10_000_000_000)) => {
                return Some(time.div_euclid(1_000_000_000).cmp(&number.into()));
            }
            (None, Ok(number)) => return Some(stored_number(text, time)?.cmp(&number)),
            (None, Err(_)) => {}
        }
    }
    if let (Ok(number), Some(time)) = (text.parse(), instant(operand)) {
        return Some(since_1970(number)?.cmp(&time));
    }
    if let (Some(left), Ok(right)) =
        (text.parse().ok().or_else(|| stored_time_of_day(text)), operand.parse::<i128>())
    {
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
    fn the_syntax_of_jq_and_sql_is_understood_or_refused() {
        for (filter, is_expected) in [
            ("value.total > 12", true),
            ("value.total >13", false),
            ("value.city==Köln AND value.total<13", true),
            ("value.city == 'Köln' && value.total > 13", false),
            ("value.id=1||key=“user-7”", true),
            ("value.id = 1 or value.items[0].sku = 'A 1'", true),
            (".total >= 12.5 and not $.items[*].n > 10", true),
            ("NOT user", false),
            ("Value.total <> 1 headers.trace.id = abc", true),
            (
                "value.at = '2026-03-01T01:00:00+01:00' value.at < '2026-03-01 00:01' value.at=20513 value.at>2025",
                true,
            ),
            ("user and", false),
        ] {
            assert_eq!(matches(filter, Some(b"user-7"), Some(ORDER.as_bytes())), is_expected, "{filter}");
        }
        for wrong in [
            "total > 1",
            "value.a LIKE x",
            "(value.a=1 OR b) c",
            "a AND",
            "OR a",
            "value.a>1,000",
            "value.a =~ x",
            "value.a=>5",
            "value.a>1_000",
            "NOT (key=a OR b)",
            "(a OR b)",
            "!key=a",
        ] {
            assert!(Filter::parse(wrong).is_err(), "{wrong}");
        }
        let reading = Filter::parse("total>1 -key:a OR value.a != 'b' header.h>=2").unwrap().reading();
        assert_eq!(
            reading,
            r#"the record contains "total>1" and not key contains "a", or not value.a = "b" and header h >= 2"#
        );
    }

    #[test]
    fn times_are_compared_with_numbers() {
        let value =
            br#"{"ms":1790000000000,"at":"2020-01-01T00:00:00Z","day":"1983-09-10","time":"02:00:00.000"}"#;
        let filter =
            "value.ms>2026-01-01 value.ms<2027-01-01 value.at<1772000000 value.day=5000 value.time=7200000";
        assert!(matches(filter, None, Some(value)));
    }

    #[test]
    fn a_long_path_into_nested_arrays_is_searched_quickly() {
        let value = format!("{}1{}", "[".repeat(80), "]".repeat(80));
        let filter = |expected: u8| format!("value{}={expected}", "[0]".repeat(40));
        assert!(matches(&filter(1), None, Some(value.as_bytes())));
        assert!(!matches(&filter(2), None, Some(value.as_bytes())));
    }

    #[test]
    fn columns_follow_paths() {
        let field = Field::new(Decoded::without_schema(ORDER.as_bytes(), FormatChoice::Auto));
        let at = |path: &str| field.text_at(&Vec::from_iter(path.split('.').map(str::to_owned)));
        let found = ["city", "total", "items.n", "items.1.sku"].map(|path| at(path).unwrap());
        assert_eq!(found, ["Köln", "12.50", "[2,10]", "B-2"]);
        assert_eq!((at("note"), at("none")), (None, None));
    }

    #[test]
    fn faulty_filters_are_refused() {
        assert!(Filter::parse("key:\"open").is_err() && Filter::parse(&"a ".repeat(33)).is_err());
    }
}
