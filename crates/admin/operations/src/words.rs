//! Enums whose variants have one spelling in JSON and on the command line.

use crate::{Fault, Result};

/// An enum whose variants are words. It is read from text in any case, and with `-`, `_` or nothing between the parts.
pub trait Word: Copy + 'static {
    const ALL: &'static [Self];

    fn word(self) -> &'static str;
}

pub(crate) fn parse<W: Word>(text: &str) -> Result<W> {
    let letters = |text: &str| text.trim().replace(['-', '_'], "").to_ascii_lowercase();
    W::ALL
        .iter()
        .copied()
        .find(|known| letters(known.word()) == letters(text))
        .ok_or_else(|| Fault::invalid(format!("'{text}' is not one of {}", listed(W::ALL.iter().copied()))))
}

pub fn listed(words: impl IntoIterator<Item: Word>) -> String {
    words.into_iter().map(Word::word).collect::<Vec<_>>().join(", ")
}

/// Defines a [`Word`]. With `= Other`, it converts to and from an enum that has the same variants.
macro_rules! words {
    ($(#[$doc:meta])* $type:ident $(= $other:ty)? { $($variants:tt)* }) => {
        $crate::words::words!(@define $(#[$doc])* $type { $($variants)* });
        $crate::words::words!(@convert $type [$($other)?] { $($variants)* });
    };
    (@define $(#[$doc:meta])* $type:ident { $($(#[$variant_doc:meta])* $variant:ident = $word:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        pub enum $type {
            $($(#[$variant_doc])* #[serde(rename = $word)] $variant,)*
        }

        impl $crate::words::Word for $type {
            const ALL: &'static [$type] = &[$($type::$variant),*];

            fn word(self) -> &'static str {
                match self {
                    $($type::$variant => $word,)*
                }
            }
        }

        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str($crate::words::Word::word(*self))
            }
        }

        impl std::str::FromStr for $type {
            type Err = $crate::Fault;

            fn from_str(text: &str) -> $crate::Result<$type> {
                $crate::words::parse(text)
            }
        }
    };
    (@convert $type:ident [] $variants:tt) => {};
    (@convert $type:ident [$other:ty] { $($(#[$doc:meta])* $variant:ident = $word:literal,)* }) => {
        impl From<$other> for $type {
            fn from(other: $other) -> $type {
                type Other = $other;
                match other {
                    $(Other::$variant => $type::$variant,)*
                }
            }
        }

        impl From<$type> for $other {
            fn from(word: $type) -> $other {
                match word {
                    $($type::$variant => Self::$variant,)*
                }
            }
        }
    };
}

pub(crate) use words;
