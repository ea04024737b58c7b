//! The names of topics, schemas and fields.

/// Maximum length of a topic's name.
const TOPIC_LENGTH_MAX: usize = 249;

/// How characters that Avro forbids in names are replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Adjustment {
    None,
    /// With an underscore.
    Avro,
    /// With `_u` and the code of the character. Underscores are replaced too.
    AvroUnicode,
}

impl Adjustment {
    pub fn of_schema(self, name: &str) -> String {
        self.apply(name, true)
    }

    pub fn of_field(self, name: &str) -> String {
        self.apply(name, false)
    }

    fn apply(self, name: &str, allows_dots: bool) -> String {
        if self == Adjustment::None {
            return name.to_owned();
        }
        let mut adjusted = String::new();
        for (index, unit) in name.encode_utf16().enumerate() {
            let character = char::from_u32(unit.into()).unwrap_or_default();
            let may_follow = character.is_ascii_digit() || (allows_dots && character == '.');
            match self {
                _ if character.is_ascii_alphabetic() || (index > 0 && may_follow) => adjusted.push(character),
                Adjustment::AvroUnicode if unit < 0x100 => adjusted += &format!("_u00{unit:x}"),
                Adjustment::AvroUnicode => adjusted += &format!("_u{unit:x}"),
                _ if character.is_ascii_digit() => adjusted.extend(['_', character]),
                _ => adjusted.push('_'),
            }
        }
        adjusted
    }
}

fn is_allowed_in_topic(character: char) -> bool {
    character.is_ascii_alphanumeric() || "._-".contains(character)
}

/// A valid name of a topic: an underscore replaces each forbidden UTF-16 unit.
pub fn topic_name(name: &str) -> String {
    let units = name.encode_utf16().take(TOPIC_LENGTH_MAX).map(|unit| char::from_u32(unit.into()));
    units.map(|character| character.filter(|it| is_allowed_in_topic(*it)).unwrap_or('_')).collect()
}

pub fn invalid_in_topic(part: &str) -> Option<String> {
    let is_valid = !part.is_empty() && part.chars().all(is_allowed_in_topic);
    (!is_valid).then(|| "it must consist of letters, digits, hyphens, dots and underscores".to_owned())
}
