//! Reads the fields of a Protobuf message without copying them.

/// The bytes are not a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed;

/// A field's value by its wire type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value<'a> {
    Varint(u64),
    Fixed64(u64),
    /// A text, or a message.
    Bytes(&'a [u8]),
    Fixed32,
}

/// The fields of a message with their numbers. Nothing follows an error.
#[derive(Clone, Copy)]
pub struct Fields<'a>(pub &'a [u8]);

impl<'a> Fields<'a> {
    fn varint(&mut self) -> Option<u64> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = *self.0.split_off_first()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(value);
            }
        }
        None
    }

    fn field(&mut self) -> Option<(u64, Value<'a>)> {
        let key = self.varint()?;
        let value = match key & 7 {
            0 => Value::Varint(self.varint()?),
            1 => Value::Fixed64(u64::from_le_bytes(*self.0.split_off(..8)?.first_chunk()?)),
            2 => {
                let len = usize::try_from(self.varint()?).ok()?;
                Value::Bytes(self.0.split_off(..len)?)
            }
            5 => self.0.split_off(..4).map(|_| Value::Fixed32)?,
            // Groups, which OTLP does not have.
            _ => return None,
        };
        (key >> 3 != 0).then_some((key >> 3, value))
    }

    /// The value of a field that is not repeated. The last one counts.
    ///
    /// # Errors
    /// In any field of the message.
    pub fn last(mut self, number: u64) -> Result<Option<Value<'a>>, Malformed> {
        self.try_fold(None, |last, field| {
            field.map(|(found, value)| if found == number { Some(value) } else { last })
        })
    }

    /// The same for a text or a message, which is empty if the field is missing.
    ///
    /// # Errors
    /// As [`Fields::last`], or the field has another type.
    pub fn bytes(self, number: u64) -> Result<&'a [u8], Malformed> {
        match self.last(number)? {
            Some(Value::Bytes(bytes)) => Ok(bytes),
            Some(_) => Err(Malformed),
            None => Ok(&[]),
        }
    }

    /// Calls a function with each message of a repeated field.
    ///
    /// # Errors
    /// As [`Fields::bytes`], and those of the function.
    pub fn each(
        self,
        number: u64,
        visit: &mut dyn FnMut(Fields<'a>) -> Result<(), Malformed>,
    ) -> Result<(), Malformed> {
        for field in self {
            match field? {
                (found, _) if found != number => {}
                (_, Value::Bytes(message)) => visit(Fields(message))?,
                _ => return Err(Malformed),
            }
        }
        Ok(())
    }
}

impl<'a> Iterator for Fields<'a> {
    type Item = Result<(u64, Value<'a>), Malformed>;

    fn next(&mut self) -> Option<Self::Item> {
        let field = (!self.0.is_empty()).then(|| self.field())?;
        if field.is_none() {
            self.0 = &[];
        }
        Some(field.ok_or(Malformed))
    }
}
