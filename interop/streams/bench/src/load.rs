//! Writes the inputs. Apart from their times, they are the same in each run.

use std::collections::VecDeque;
use std::ops::Range;

use klamm_client::{Config, Delivery, Json, KafkaProducer, ProducerRecord, Serializer};
use nexmark::EventGenerator;
use nexmark::config::NexmarkConfig;
use nexmark::event::{Event, EventType};

use crate::Result;

const VOCABULARY: f64 = 50_000.0;
const WORDS_PER_LINE: u64 = 10;
/// `VALUE_BYTES` of `cases.py`.
const VALUE_BYTES: u64 = 512;
/// A prime above any number of keys, so that its multiples visit each key once.
const STRIDE: u64 = 1_000_000_007;

pub async fn load(bootstrap: &str, kind: &str, numbers: &[u64]) -> Result {
    let config = Config::new(bootstrap).set("linger.ms", "100");
    let mut loader = Loader { producer: KafkaProducer::new(&config)?, pending: VecDeque::new() };
    // Their times begin now, so that retention deletes no changelog.
    let generator = EventGenerator::new(NexmarkConfig::default());
    let events = |kind| generator.clone().with_type_filter(kind);
    match (kind, numbers) {
        ("lines", &[count]) => loader.lines(count).await?,
        ("bids", &[count]) => loader.events(events(EventType::Bid).take(count as usize)).await?,
        ("sales", &[count]) => {
            // Nexmark has three auctions for each person.
            loader.events(events(EventType::Person).take(count as usize / 4)).await?;
            loader.events(events(EventType::Auction).take((count - count / 4) as usize)).await?;
        }
        ("updates", &[first, count, keys]) => loader.updates(first..first + count, keys).await?,
        _ => return Err(format!("there is no input {kind} with {} numbers", numbers.len()).into()),
    }
    loader.producer.flush().await?;
    for delivery in loader.pending {
        delivery.await?;
    }
    Ok(loader.producer.close().await?)
}

/// The output function of SplitMix64.
fn random(number: u64) -> u64 {
    let mixed = number.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

/// A word of 3 to 9 letters. The frequency of a word is inverse to its rank, as in natural text.
fn word(number: u64) -> String {
    let rank = VOCABULARY.powf(random(number) as f64 / u64::MAX as f64) as u64;
    let letters = (0..3 + rank % 7).map(|index| b'a' + (random(rank * 16 + index) % 26) as u8);
    letters.map(char::from).collect()
}

struct Loader {
    producer: KafkaProducer,
    pending: VecDeque<Delivery>,
}

impl Loader {
    async fn send(&mut self, record: ProducerRecord<'_, [u8], [u8]>) -> Result {
        self.pending.push_back(self.producer.enqueue(record).await?);
        if self.pending.len() > 100_000
            && let Some(oldest) = self.pending.pop_front()
        {
            oldest.await?;
        }
        Ok(())
    }

    async fn lines(&mut self, count: u64) -> Result {
        for line in 0..count {
            let words: Vec<_> =
                (0..WORDS_PER_LINE).map(|index| word(line * WORDS_PER_LINE + index)).collect();
            self.send(ProducerRecord::new("lines").value(words.join(" ").as_bytes())).await?;
        }
        Ok(())
    }

    async fn events(&mut self, events: impl Iterator<Item = Event>) -> Result {
        for event in events {
            let (topic, key, value) = match &event {
                Event::Person(person) => ("persons", person.id, Json.serialize("", person)?),
                Event::Auction(auction) => ("auctions", auction.id, Json.serialize("", auction)?),
                Event::Bid(bid) => ("bids", bid.auction, Json.serialize("", bid)?),
            };
            let (key, time) = ((key as u64).to_be_bytes(), event.timestamp() as i64);
            self.send(ProducerRecord::new(topic).key(&key[..]).value(&value[..]).timestamp_ms(time)).await?;
        }
        Ok(())
    }

    /// The first records have each key once, and the others have random keys. Values cannot be compressed.
    async fn updates(&mut self, numbers: Range<u64>, keys: u64) -> Result {
        for number in numbers {
            let key = (if number < keys { number * STRIDE } else { random(number) } % keys).to_be_bytes();
            let parts = (0..VALUE_BYTES / 8).map(|index| random(number * VALUE_BYTES + index).to_be_bytes());
            let value = parts.collect::<Vec<_>>().into_flattened();
            self.send(ProducerRecord::new("updates").key(&key[..]).value(&value[..])).await?;
        }
        Ok(())
    }
}
