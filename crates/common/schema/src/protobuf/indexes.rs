//! Message indexes, which say which message of a schema a record has: a count, then the position of the message in the
//! file and in each message around it. All are zigzag varints. The first message, `[0]`, is written as the count 0.

use prost::encoding::{decode_varint, encode_varint};
use prost_reflect::{FileDescriptor, MessageDescriptor};

use crate::fault::SchemaFault;

/// Maximum number of message indexes. Messages cannot be nested that deeply.
const INDEXES_MAX: usize = 100;

pub(super) fn of(message: &MessageDescriptor) -> Vec<u8> {
    // The path alternates between the number of a field in descriptor.proto and a position.
    let indexes: Vec<u64> = message.path().iter().skip(1).step_by(2).map(|index| *index as u64).collect();
    if indexes == [0] {
        return vec![0];
    }
    let mut bytes = Vec::new();
    [indexes.len() as u64].iter().chain(&indexes).for_each(|number| encode_varint(number << 1, &mut bytes));
    bytes
}

pub(super) fn split(mut payload: &[u8]) -> Result<(Vec<usize>, &[u8]), SchemaFault> {
    let indexes = match next(&mut payload) {
        Some(0) => Some(vec![0]),
        Some(count @ ..=INDEXES_MAX) => (0..count).map(|_| next(&mut payload)).collect(),
        _ => None,
    };
    let fault = || SchemaFault("the schema id is not followed by valid message indexes".into());
    Ok((indexes.ok_or_else(fault)?, payload))
}

fn next(payload: &mut &[u8]) -> Option<usize> {
    let zigzag = decode_varint(payload).ok().filter(|number| number % 2 == 0)?;
    usize::try_from(zigzag >> 1).ok()
}

pub(super) fn message_at(file: &FileDescriptor, indexes: &[usize]) -> Option<MessageDescriptor> {
    let (first, nested) = indexes.split_first()?;
    nested
        .iter()
        .try_fold(file.messages().nth(*first)?, |message, index| message.child_messages().nth(*index))
}
