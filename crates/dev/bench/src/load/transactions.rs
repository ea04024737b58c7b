//! Producers that write one transaction after the other, with the requests of librdkafka.

use std::io;
use std::sync::Mutex;
use std::time::Duration;

use klamm_records::{BatchBuilder, BatchOptions, Scratch};

use super::connection::Connection;
use super::coordinator::{self, repeated};
use super::flow::on_each;
use super::requests::{framed, produce_as, request};
use crate::words::api;

pub struct Producer {
    transactional_id: String,
    coordinator: Connection,
    id: i64,
    epoch: i16,
    sequence: i32,
}

/// Runs one producer per partition; each commits `times` transactions with one record.
pub fn commit_each(leaders: &[u16], topic: &str, times: usize) -> io::Result<Duration> {
    let begin = |(partition, leader): (usize, &u16)| {
        Producer::new(*leader, format!("{topic}-{partition}")).map(Mutex::new)
    };
    let producers = leaders.iter().enumerate().map(begin).collect::<io::Result<Vec<_>>>()?;
    on_each(leaders, |partition, mut leader| {
        let mut producer = producers[partition].lock().expect("no load panics");
        (0..times).try_for_each(|_| producer.commit(&mut leader, topic, partition))
    })
}

impl Producer {
    pub fn new(port: u16, transactional_id: String) -> io::Result<Producer> {
        let mut coordinator = coordinator::find(port, coordinator::TRANSACTION, &transactional_id)?;
        let mut init = request(api::INIT_PRODUCER_ID);
        init.text(&transactional_id).i32(60_000);
        let (id, epoch) = repeated(&mut coordinator, &framed(init), |take| {
            take.skip("i")?;
            Ok((take.i16()?, (take.i64()?, take.i16()?)))
        })?;
        Ok(Producer { transactional_id, coordinator, id, epoch, sequence: 0 })
    }

    /// Commits a transaction with one record. All of a producer must go to the same partition.
    pub fn commit(&mut self, leader: &mut Connection, topic: &str, partition: usize) -> io::Result<()> {
        let mut add = request(api::ADD_PARTITIONS_TO_TXN);
        add.text(&self.transactional_id).i64(self.id).i16(self.epoch);
        add.i32(1).text(topic).i32(1).i32(partition as i32);
        repeated(&mut self.coordinator, &framed(add), |take| {
            take.skip("iitii")?;
            Ok((take.i16()?, ()))
        })?;
        leader.send(&produce_as(Some(&self.transactional_id), topic, &[partition], &self.batch()))?;
        self.sequence += 1;
        leader.produced()?;
        let mut end = request(api::END_TXN);
        end.text(&self.transactional_id).i64(self.id).i16(self.epoch).i8(1);
        repeated(&mut self.coordinator, &framed(end), |take| {
            take.skip("i")?;
            Ok((take.i16()?, ()))
        })
    }

    fn batch(&self) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: self.id,
            producer_epoch: self.epoch,
            base_sequence: self.sequence,
            transactional: true,
            ..BatchOptions::default()
        });
        builder.append(0, None, Some(&[0; 100]), &[]).expect("the batch is small");
        builder.build(&mut Scratch::default()).to_vec()
    }
}
