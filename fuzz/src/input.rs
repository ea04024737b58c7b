//! How the bytes of an input become choices: numbers from its front, the rest as contents.

/// Takes choices from the front. What is not there any more is zero, so that every input means something.
pub struct Input<'a> {
    rest: &'a [u8],
}

impl<'a> Input<'a> {
    pub fn new(bytes: &'a [u8]) -> Input<'a> {
        Input { rest: bytes }
    }

    pub fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    pub fn byte(&mut self) -> u8 {
        let [byte] = self.array();
        byte
    }

    /// A number of two bytes, the high one first.
    pub fn short(&mut self) -> u16 {
        u16::from_be_bytes(self.array())
    }

    /// A number of eight bytes, the high one first.
    pub fn long(&mut self) -> i64 {
        i64::from_be_bytes(self.array())
    }

    /// One of `choices`, by one byte.
    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::from(self.byte()) % choices.len()]
    }

    /// Whether the next byte is odd.
    pub fn flag(&mut self) -> bool {
        self.byte() % 2 == 1
    }

    pub fn cuts(&mut self) -> Cuts {
        Cuts(self.array())
    }

    fn array<const N: usize>(&mut self) -> [u8; N] {
        let mut array = [0; N];
        let taken = self.up_to(N);
        array[..taken.len()].copy_from_slice(taken);
        array
    }

    /// The next `len` bytes, or what is left.
    pub fn up_to(&mut self, len: usize) -> &'a [u8] {
        let (taken, rest) = self.rest.split_at(len.min(self.rest.len()));
        self.rest = rest;
        taken
    }

    /// A piece that says its length in two bytes.
    pub fn piece(&mut self) -> &'a [u8] {
        let len = usize::from(self.short());
        self.up_to(len)
    }

    /// A piece, if it is UTF-8.
    pub fn text(&mut self) -> Option<&'a str> {
        str::from_utf8(self.piece()).ok()
    }

    pub fn rest(self) -> &'a [u8] {
        self.rest
    }

    /// The rest, if it is UTF-8.
    pub fn rest_text(self) -> Option<&'a str> {
        str::from_utf8(self.rest).ok()
    }
}

/// The lengths of the reads in which a stream arrives. They repeat, and 0 stands for all that is left.
#[derive(Clone, Copy)]
pub struct Cuts([u8; 4]);

impl Cuts {
    /// Everything arrives at once.
    pub const NONE: Cuts = Cuts([0; 4]);

    /// No read is empty.
    pub fn split(self, bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
        let mut rest = Input::new(bytes);
        self.0.into_iter().cycle().map_while(move |len| {
            let read = rest.up_to(if len == 0 { usize::MAX } else { len.into() });
            (!read.is_empty()).then_some(read)
        })
    }
}

/// An input with these choices, pieces and rest.
pub fn seed(choices: &[u8], pieces: &[&[u8]], rest: &[u8]) -> Vec<u8> {
    let mut bytes = choices.to_vec();
    for piece in pieces {
        put_piece(&mut bytes, piece);
    }
    bytes.extend_from_slice(rest);
    bytes
}

/// An input for each text, which follows the same choices.
pub fn seeds_of(choices: &[u8], texts: &[&str]) -> Vec<Vec<u8>> {
    texts.iter().map(|text| seed(choices, &[], text.as_bytes())).collect()
}

/// A piece as [`Input::piece`] reads it; what does not fit is cut off.
pub fn put_piece(out: &mut Vec<u8>, piece: &[u8]) {
    let piece = &piece[..piece.len().min(usize::from(u16::MAX))];
    out.extend_from_slice(&(piece.len() as u16).to_be_bytes());
    out.extend_from_slice(piece);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_put_is_read_and_what_is_missing_is_zero() {
        let mut bytes = vec![7];
        put_piece(&mut bytes, b"abc");
        bytes.push(1);
        let mut input = Input::new(&bytes);
        assert_eq!((input.byte(), input.piece(), input.short()), (7, &b"abc"[..], 256));
        assert!(input.is_empty());
        assert_eq!((input.byte(), input.piece()), (0, &b""[..]));
    }

    #[test]
    fn cuts_repeat_and_zero_takes_the_rest() {
        let reads = |cuts: Cuts| Vec::from_iter(cuts.split(b"abcdefgh").map(<[u8]>::len));
        assert_eq!(reads(Cuts([1, 2, 1, 1])), [1, 2, 1, 1, 1, 2]);
        assert_eq!(reads(Cuts([3, 0, 1, 1])), [3, 5]);
        assert_eq!(reads(Cuts::NONE), [8]);
    }
}
