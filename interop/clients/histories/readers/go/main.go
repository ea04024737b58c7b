// The readers of franz-go, sarama and kafka-go; ../../README.md describes their input and output.
package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/IBM/sarama"
	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

type job struct {
	name      string
	brokers   []string
	topic     string
	committed bool
}

// Prints a record, and returns whether it is the last one.
func (j job) show(offset int64, key, value []byte) bool {
	fmt.Printf("%s %d %x %x\n", j.name, offset, key, sha256.Sum256(value))
	return string(key) == "end"
}

func withFranzGo(j job) error {
	options := []kgo.Opt{kgo.SeedBrokers(j.brokers...), kgo.ConsumeTopics(j.topic)}
	if j.committed {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			if j.show(record.Offset, record.Key, record.Value) {
				return nil
			}
		}
	}
}

func withSarama(j job) error {
	config := sarama.NewConfig()
	if j.committed {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	consumer, err := sarama.NewConsumer(j.brokers, config)
	if err != nil {
		return err
	}
	defer consumer.Close()
	partition, err := consumer.ConsumePartition(j.topic, 0, sarama.OffsetOldest)
	if err != nil {
		return err
	}
	defer partition.Close()
	for record := range partition.Messages() {
		if j.show(record.Offset, record.Key, record.Value) {
			return nil
		}
	}
	return errors.New("the consumer has stopped")
}

func withKafkaGo(j job) error {
	reader := kafkago.NewReader(kafkago.ReaderConfig{Brokers: j.brokers, Topic: j.topic})
	defer reader.Close()
	for {
		record, err := reader.ReadMessage(context.Background())
		if err != nil || j.show(record.Offset, record.Key, record.Value) {
			return err
		}
	}
}

func main() {
	read := map[string]func(job) error{"franz-go": withFranzGo, "sarama": withSarama, "kafka-go": withKafkaGo}[os.Args[1]]
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		go func() {
			if err := read(job{words[0], strings.Split(words[1], ","), words[2], words[3] == "read_committed"}); err != nil {
				fmt.Printf("%s error %q\n", words[0], err)
			}
		}()
	}
}
