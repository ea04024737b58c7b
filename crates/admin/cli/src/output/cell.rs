//! One value in a table or a list of fields.

use std::fmt::{self, Display};

use unicode_width::UnicodeWidthStr;

use super::terminal::{Tone, escaped};

/// Made with `into()` from text, numbers, `bool`, `Option` (`-` for none) and lists (joined by commas).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// Escaped.
    pub(super) text: String,
    pub(super) tone: Tone,
    pub(super) is_number: bool,
}

impl Cell {
    pub fn text(text: impl Display) -> Cell {
        Cell::of_string(text.to_string())
    }

    fn of_string(text: String) -> Cell {
        Cell { text: escaped(&text).into_owned(), tone: Tone::Plain, is_number: false }
    }

    /// Its column is aligned to the right.
    pub fn number(text: impl Display) -> Cell {
        Cell { is_number: true, ..Cell::text(text) }
    }

    pub fn absent() -> Cell {
        Cell::text("-").tone(Tone::Dim)
    }

    pub fn list(items: impl IntoIterator<Item: Display>) -> Cell {
        let mut texts = Vec::new();
        for item in items {
            texts.push(item.to_string());
        }
        if texts.is_empty() { Cell::absent() } else { Cell::text(texts.join(",")) }
    }

    /// The name of an enum's variant, as in JSON.
    pub fn variant(value: impl serde::Serialize) -> Cell {
        serde_json::to_value(value).ok().as_ref().and_then(|value| value.as_str()).into()
    }

    #[must_use]
    pub fn tone(self, tone: Tone) -> Cell {
        Cell { tone, ..self }
    }

    #[must_use]
    pub fn tone_if(self, condition: bool, tone: Tone) -> Cell {
        if condition { self.tone(tone) } else { self }
    }

    pub(super) fn width(&self) -> usize {
        // The text is escaped, so each ASCII character is one column wide.
        if self.text.is_ascii() { self.text.len() } else { self.text.width() }
    }
}

impl Display for Cell {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

macro_rules! cells {
    ($make:path: $($kind:ty),*) => {$(
        impl From<$kind> for Cell {
            fn from(value: $kind) -> Cell {
                $make(value)
            }
        }
    )*};
}

cells!(Cell::text: &str, String, &String);
cells!(Cell::number: i8, i16, i32, i64, u8, u16, u32, u64, usize);

impl From<bool> for Cell {
    fn from(value: bool) -> Cell {
        Cell::text(if value { "yes" } else { "no" })
    }
}

impl<T: Into<Cell>> From<Option<T>> for Cell {
    fn from(value: Option<T>) -> Cell {
        value.map_or_else(Cell::absent, Into::into)
    }
}

impl<T: Clone + Into<Cell>> From<&Option<T>> for Cell {
    fn from(value: &Option<T>) -> Cell {
        value.clone().into()
    }
}

impl<T: Display> From<&Vec<T>> for Cell {
    fn from(items: &Vec<T>) -> Cell {
        Cell::list(items)
    }
}
