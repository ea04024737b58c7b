//! The keywords `contentEncoding`, for the encodings of RFC 4648, and `contentMediaType`, for JSON.

use serde_json::Value;

#[derive(Debug)]
pub(super) struct Encoding {
    pub name: &'static str,
    alphabet: &'static [u8],
    /// Number of characters that encode a whole number of bytes.
    block: usize,
}

static ENCODINGS: [Encoding; 5] = [
    Encoding {
        name: "base64",
        alphabet: b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/",
        block: 4,
    },
    Encoding {
        name: "base64url",
        alphabet: b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_",
        block: 4,
    },
    Encoding { name: "base32", alphabet: b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567", block: 8 },
    Encoding { name: "base32hex", alphabet: b"0123456789ABCDEFGHIJKLMNOPQRSTUV", block: 8 },
    Encoding { name: "base16", alphabet: b"0123456789ABCDEF", block: 2 },
];

impl Encoding {
    pub fn named(name: &str) -> Option<&'static Encoding> {
        ENCODINGS.iter().find(|encoding| encoding.name == name)
    }

    /// Padding is required, and any block may have it. Unused bits must be zero.
    /// The crate `base64` allows padding only at the end, and has neither Base32 nor Base16.
    pub fn decode(&self, text: &str) -> Option<Vec<u8>> {
        let width = self.alphabet.len().ilog2();
        let mut digits = [None; 256];
        for (digit, &character) in (0u8..).zip(self.alphabet) {
            digits[usize::from(character)] = Some(digit);
            if self.name == "base16" {
                digits[usize::from(character.to_ascii_lowercase())] = Some(digit);
            }
        }
        let mut bytes = Vec::with_capacity(text.len());
        for block in text.as_bytes().chunks(self.block) {
            let mut bits = 0u32;
            let mut count = 0;
            for &character in &block[..=block.iter().rposition(|&character| character != b'=')?] {
                bits = bits << width | u32::from(digits[usize::from(character)]?);
                count += width;
                if count >= 8 {
                    count -= 8;
                    bytes.push((bits >> count) as u8);
                    bits &= (1 << count) - 1;
                }
            }
            if block.len() < self.block || count >= width || bits != 0 {
                return None;
            }
        }
        Some(bytes)
    }
}

pub(super) fn is_valid(text: &str, encoding: Option<&Encoding>, is_json: bool) -> bool {
    let fits = |bytes: &[u8]| {
        !is_json || str::from_utf8(bytes).is_ok_and(|text| serde_json::from_str::<Value>(text).is_ok())
    };
    match encoding {
        Some(encoding) => encoding.decode(text).is_some_and(|bytes| fits(&bytes)),
        None => fits(text.as_bytes()),
    }
}
