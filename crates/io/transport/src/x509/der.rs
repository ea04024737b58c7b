//! Reads and writes DER (X.690), as far as certificates and key stores need it. `None` means malformed input.

use std::fmt::Write;

pub const BOOLEAN: u8 = 0x01;
pub const INTEGER: u8 = 0x02;
pub const BITS: u8 = 0x03;
pub const OCTETS: u8 = 0x04;
pub const OID: u8 = 0x06;
pub const UTF8: u8 = 0x0c;
pub const SEQUENCE: u8 = 0x30;
pub const SET: u8 = 0x31;

/// The tag `[number]` around other elements.
pub const fn explicit(number: u8) -> u8 {
    0xa0 | number
}

/// The tag `[number]` in place of that of a simple value.
pub const fn implicit(number: u8) -> u8 {
    0x80 | number
}

#[derive(Clone, Copy)]
pub struct Element<'a> {
    pub tag: u8,
    pub body: &'a [u8],
    /// The bytes of the element, including tag and length.
    pub whole: &'a [u8],
}

/// Elements that have not been read yet.
#[derive(Clone, Copy)]
pub struct Der<'a>(pub &'a [u8]);

impl<'a> Der<'a> {
    pub fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    pub fn element(&mut self) -> Option<Element<'a>> {
        let (&[tag, first], rest) = self.0.split_first_chunk()?;
        let (length, rest) = match first {
            0..=0x7f => (usize::from(first), rest),
            0x81..=0x84 => {
                let (digits, rest) = rest.split_at_checked(usize::from(first & 0x7f))?;
                (digits.iter().fold(0, |length, digit| length << 8 | usize::from(*digit)), rest)
            }
            _ => return None,
        };
        let (body, rest) = rest.split_at_checked(length)?;
        let whole = &self.0[..self.0.len() - rest.len()];
        self.0 = rest;
        Some(Element { tag, body, whole })
    }

    /// The body of the next element if it has `tag`. Otherwise nothing is read, so this also reads optional elements.
    pub fn body(&mut self, tag: u8) -> Option<&'a [u8]> {
        if self.0.first() != Some(&tag) {
            return None;
        }
        self.element().map(|element| element.body)
    }

    pub fn nested(&mut self, tag: u8) -> Option<Der<'a>> {
        self.body(tag).map(Der)
    }

    pub fn sequence(&mut self) -> Option<Der<'a>> {
        self.nested(SEQUENCE)
    }

    /// A bit string of whole bytes.
    pub fn bits(&mut self) -> Option<&'a [u8]> {
        self.body(BITS)?.strip_prefix(&[0])
    }

    /// An integer that is not negative.
    pub fn number(&mut self) -> Option<u32> {
        let digits = self.body(INTEGER).filter(|digits| digits.first().is_some_and(|first| *first < 0x80))?;
        digits.iter().try_fold(0u32, |number, digit| Some(number.checked_mul(256)? | u32::from(*digit)))
    }

    /// An object identifier in dotted form.
    pub fn oid(&mut self) -> Option<String> {
        let bytes = self.body(OID).filter(|bytes| bytes.last().is_some_and(|last| *last < 0x80))?;
        let mut text = String::new();
        for digits in bytes.split_inclusive(|byte| *byte < 0x80) {
            let arc = digits
                .iter()
                .try_fold(0u128, |arc, digit| Some(arc.checked_mul(128)? | u128::from(digit & 0x7f)))?;
            let first = (arc / 40).min(2);
            match text.is_empty() {
                true => write!(text, "{first}.{}", arc - first * 40).ok()?,
                false => write!(text, ".{arc}").ok()?,
            }
        }
        Some(text)
    }

    /// An `Extension`: its object identifier, whether it is critical, and its value.
    pub fn extension(&mut self) -> Option<(String, bool, Der<'a>)> {
        let mut extension = self.sequence()?;
        Some((extension.oid()?, is_true(extension.body(BOOLEAN)), extension.nested(OCTETS)?))
    }

    /// An `AlgorithmIdentifier`: the object identifier and the parameters.
    pub fn algorithm(&mut self) -> Option<(String, Der<'a>)> {
        let mut algorithm = self.sequence()?;
        Some((algorithm.oid()?, algorithm))
    }
}

/// An optional boolean whose default is false.
pub fn is_true(body: Option<&[u8]>) -> bool {
    matches!(body, Some([1..=u8::MAX]))
}

/// An element whose body consists of `parts`.
pub fn encode(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    let length = body.len().to_be_bytes();
    let digits = &length[length.iter().take_while(|digit| **digit == 0).count()..];
    match u8::try_from(body.len()) {
        Ok(short @ ..0x80) => [&[tag, short], &body[..]].concat(),
        _ => [&[tag, 0x80 | digits.len() as u8], digits, &body].concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_of_all_forms_are_read_back() {
        for length in [0, 127, 128, 255, 256, 70_000] {
            let (body, encoded) = (vec![7; length], encode(OCTETS, &[&vec![7; length]]));
            assert_eq!(Der(&encoded).body(OCTETS), Some(&body[..]));
            assert_eq!(Der(&encoded[..encoded.len() - 1]).body(OCTETS), None);
        }
    }

    #[test]
    fn object_identifiers_are_dotted() {
        let mut der = Der(&[6, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 9, 1, 6, 2, 0x88, 0x37, 6, 1, 0x80]);
        assert_eq!(der.oid().as_deref(), Some("1.2.840.113549.1.9.1"));
        assert_eq!(der.oid().as_deref(), Some("2.999"));
        assert_eq!(der.oid(), None);
    }
}
