//! The values of the keyword `format`. `idn-email` and `idn-hostname` are not checked.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::OnceLock;

use email_address::EmailAddress;
use referencing::{Draft, Iri, IriRef, Uri, UriRef};
use regex_automata::meta::Regex;

use super::hostname::{is_ascii_hostname, is_hostname};

pub(super) type FormatCheck = fn(&str) -> bool;

/// Returns `None` if the draft does not have the format.
pub(super) fn check_for(format: &str, draft: Draft) -> Option<FormatCheck> {
    let (since, check): (Draft, FormatCheck) = match format {
        "date" => (Draft::Draft4, is_date),
        "date-time" => (Draft::Draft4, is_date_time),
        "duration" => (Draft::Draft201909, |text| DURATION.matches(text)),
        "email" => (Draft::Draft4, is_email),
        "hostname" if draft < Draft::Draft7 => (Draft::Draft4, is_ascii_hostname),
        "hostname" => (Draft::Draft7, is_hostname),
        "ipv4" => (Draft::Draft4, |text| text.parse::<Ipv4Addr>().is_ok()),
        "ipv6" => (Draft::Draft4, |text| text.parse::<Ipv6Addr>().is_ok()),
        "iri" => (Draft::Draft7, |text| Iri::parse(text).is_ok()),
        "iri-reference" => (Draft::Draft7, |text| IriRef::parse(text).is_ok()),
        "json-pointer" => (Draft::Draft6, is_pointer),
        "regex" => (Draft::Draft4, jsonschema_regex::is_valid_ecma_regex),
        "relative-json-pointer" => (Draft::Draft7, is_relative_pointer),
        "time" => (Draft::Draft4, is_time),
        "uri" => (Draft::Draft4, |text| Uri::parse(text).is_ok()),
        "uri-reference" => (Draft::Draft6, |text| UriRef::parse(text).is_ok()),
        "uri-template" => (Draft::Draft6, |text| URI_TEMPLATE.matches(text)),
        "uuid" => (Draft::Draft201909, |text| UUID.matches(text)),
        _ => return None,
    };
    (draft >= since).then_some(check)
}

/// A regular expression of this program, which is compiled when it is first needed.
pub(super) struct Grammar(&'static str, OnceLock<Option<Regex>>);

impl Grammar {
    pub const fn new(source: &'static str) -> Grammar {
        Grammar(source, OnceLock::new())
    }

    pub fn matches(&self, text: &str) -> bool {
        let regex = self.1.get_or_init(|| Regex::new(self.0).ok());
        debug_assert!(regex.is_some(), "{}", self.0);
        regex.as_ref().is_some_and(|regex| regex.is_match(text))
    }
}

/// RFC 3339, appendix A: at least one unit, and no gaps between the units of the date or of the time.
static DURATION: Grammar = Grammar::new(
    r"(?x-u) ^P (?: \d+W
        | (?: \d+Y (?: \d+M (?: \d+D )? )? | \d+M (?: \d+D )? | \d+D )
          (?: T (?: \d+H (?: \d+M (?: \d+S )? )? | \d+M (?: \d+S )? | \d+S ) )?
        | T (?: \d+H (?: \d+M (?: \d+S )? )? | \d+M (?: \d+S )? | \d+S ) )$",
);

/// RFC 6570: literals, and lists of variables in braces.
static URI_TEMPLATE: Grammar = Grammar::new(
    r#"(?x) ^(?: [^\x00-\x20"<>%\\^`{|}\x7F] | %[[:xdigit:]]{2}
        | \{ [+\#./;?&=,!@|]?
          (?: (?: [[:word:]] | %[[:xdigit:]]{2} ) (?: \.? (?: [[:word:]] | %[[:xdigit:]]{2} ) )* (?: :[1-9][0-9]{0,3} | \* )? , )*
              (?: [[:word:]] | %[[:xdigit:]]{2} ) (?: \.? (?: [[:word:]] | %[[:xdigit:]]{2} ) )* (?: :[1-9][0-9]{0,3} | \* )?
          \} )*$"#,
);

static UUID: Grammar = Grammar::new("^[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$");

/// The numbers in `text` if it has the form of `shape`, in which 0 stands for a digit.
fn numbers(text: &str, shape: &str) -> Option<[i32; 3]> {
    let mut numbers = [0; 3];
    let mut position = 0;
    for (found, expected) in text.bytes().zip(shape.bytes()) {
        match (expected, found) {
            (b'0', b'0'..=b'9') => numbers[position] = numbers[position] * 10 + i32::from(found - b'0'),
            _ if found == expected => position += 1,
            _ => return None,
        }
    }
    (text.len() == shape.len()).then_some(numbers)
}

fn is_date(text: &str) -> bool {
    let Some([year, month @ 1..=12, day @ 1..=31]) = numbers(text, "0000-00-00") else { return false };
    let is_leap_year = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    day <= match month {
        2 => 28 + i32::from(is_leap_year),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

fn is_time(text: &str) -> bool {
    let Some((time, rest)) = text.split_at_checked(8) else { return false };
    let Some([hour @ ..24, minute @ ..60, second @ ..=60]) = numbers(time, "00:00:00") else { return false };
    let zone = match rest.strip_prefix('.') {
        Some(fraction) if fraction.starts_with(is_digit) => fraction.trim_start_matches(is_digit),
        _ => rest,
    };
    let offset = match (zone, numbers(zone, "+00:00"), numbers(zone, "-00:00")) {
        ("Z" | "z", ..) => 0,
        (_, Some([_, hours @ ..24, minutes @ ..60]), _) => hours * 60 + minutes,
        (_, _, Some([_, hours @ ..24, minutes @ ..60])) => -(hours * 60 + minutes),
        _ => return false,
    };
    // A leap second is the last second of a day in UTC.
    second < 60 || (hour * 60 + minute - offset).rem_euclid(24 * 60) == 24 * 60 - 1
}

fn is_digit(character: char) -> bool {
    character.is_ascii_digit()
}

fn is_date_time(text: &str) -> bool {
    text.split_once(['T', 't']).is_some_and(|(date, time)| is_date(date) && is_time(time))
}

fn is_email(text: &str) -> bool {
    // RFC 5321 allows empty quotes as the local part, and the library does not.
    let parsed: Result<EmailAddress, _> = match text.strip_prefix("\"\"@") {
        Some(domain) => format!("\"a\"@{domain}").parse(),
        None => text.parse(),
    };
    parsed.is_ok_and(|address| address.local_part().is_ascii() && is_mail_domain(address.domain()))
}

fn is_mail_domain(domain: &str) -> bool {
    let Some(address) = domain.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) else {
        return is_hostname(domain);
    };
    match address.split_once(':') {
        Some((tag, address)) => tag.eq_ignore_ascii_case("IPv6") && address.parse::<Ipv6Addr>().is_ok(),
        None => address.parse::<Ipv4Addr>().is_ok(),
    }
}

fn is_pointer(text: &str) -> bool {
    (text.is_empty() || text.starts_with('/')) && text.split('~').skip(1).all(|it| it.starts_with(['0', '1']))
}

fn is_relative_pointer(text: &str) -> bool {
    let rest = text.strip_prefix('0').unwrap_or_else(|| text.trim_start_matches(is_digit));
    rest.len() < text.len() && (rest == "#" || is_pointer(rest))
}
