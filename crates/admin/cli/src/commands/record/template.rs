//! The text of `--format`.

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template(pub Vec<Piece>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Piece {
    Literal(char),
    Topic,
    Partition,
    Offset,
    Timestamp,
    Time,
    Key,
    Value,
    KeySize,
    ValueSize,
    Headers,
}

impl Template {
    pub fn parse(text: &str) -> Result<Template, String> {
        let mut characters = text.chars();
        let mut pieces = Vec::new();
        while let Some(character) = characters.next() {
            pieces.push(match character {
                '%' => characters.next().and_then(field).ok_or("after %, expected one of tpoTdkvKVh%")?,
                '\\' => Piece::Literal(
                    characters.next().and_then(escape).ok_or(r"after \, expected one of nrt0\")?,
                ),
                character => Piece::Literal(character),
            });
        }
        Ok(Template(pieces))
    }
}

fn field(letter: char) -> Option<Piece> {
    Some(match letter {
        't' => Piece::Topic,
        'p' => Piece::Partition,
        'o' => Piece::Offset,
        'T' => Piece::Timestamp,
        'd' => Piece::Time,
        'k' => Piece::Key,
        'v' | 's' => Piece::Value,
        'K' => Piece::KeySize,
        'V' | 'S' => Piece::ValueSize,
        'h' => Piece::Headers,
        '%' => Piece::Literal('%'),
        _ => return None,
    })
}

fn escape(letter: char) -> Option<char> {
    r"nrt0\".find(letter).map(|place| ['\n', '\r', '\t', '\0', '\\'][place])
}
