//! Limits for walks through schemas and data, which references and counts could make arbitrarily long or deep.

use crate::document::DEPTH_MAX;

/// The limit that a walk has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Exhausted {
    Depth,
    Steps,
}

#[derive(Debug)]
pub(crate) struct Budget {
    steps: usize,
    depth: usize,
}

impl Budget {
    pub fn new(steps: usize) -> Budget {
        Budget { steps, depth: 0 }
    }

    pub fn spend(&mut self, steps: usize) -> Result<(), Exhausted> {
        self.steps = self.steps.saturating_sub(steps);
        if self.steps == 0 { Err(Exhausted::Steps) } else { Ok(()) }
    }

    /// Takes one step to the next level. If it succeeds, `leave` must follow.
    pub fn enter(&mut self) -> Result<(), Exhausted> {
        self.spend(1)?;
        if self.depth == DEPTH_MAX {
            return Err(Exhausted::Depth);
        }
        self.depth += 1;
        Ok(())
    }

    pub fn leave(&mut self) {
        self.depth -= 1;
    }
}
