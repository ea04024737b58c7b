package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/xdg-go/scram"
)

// The modes with `library=sarama`. Records are not compressed, and a member ends only after `count` records.
var saramaModes = map[string]func(map[string]string) error{
	"connect": saramaConnect, "produce": saramaProduce, "consume": saramaConsume,
}

// sarama leaves SCRAM to the application.
type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (s *scramClient) Begin(user, password, authorizationID string) error {
	client, err := s.hash.NewClient(user, password, authorizationID)
	if err == nil {
		s.ClientConversation = client.NewConversation()
	}
	return err
}

func (l login) Token() (*sarama.AccessToken, error) {
	token, err := l.token()
	return &sarama.AccessToken{Token: token}, err
}

func saramaClient(options map[string]string) (sarama.Client, error) {
	settings, config := readLogin(options), sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Producer.Return.Successes = true
	config.Producer.Idempotent, config.Producer.RequiredAcks, config.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Net.TLS.Config = settings.tls()
	config.Net.TLS.Enable = config.Net.TLS.Config != nil
	sasl := &config.Net.SASL
	sasl.Mechanism = sarama.SASLMechanism(settings["sasl.mechanism"])
	sasl.Enable = sasl.Mechanism != ""
	sasl.User, sasl.Password, sasl.TokenProvider = settings["sasl.username"], settings["sasl.password"], settings
	sasl.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
		if sasl.Mechanism == sarama.SASLTypeSCRAMSHA256 {
			return &scramClient{hash: scram.SHA256}
		}
		return &scramClient{hash: scram.SHA512}
	}
	return sarama.NewClient([]string{options["bootstrap"]}, config)
}

func saramaConnect(options map[string]string) error {
	client, err := saramaClient(options)
	if err != nil {
		return err
	}
	return client.Close()
}

func saramaMessage(record *kgo.Record) *sarama.ProducerMessage {
	message := &sarama.ProducerMessage{Topic: record.Topic, Timestamp: record.Timestamp}
	if record.Key != nil {
		message.Key = sarama.ByteEncoder(record.Key)
	}
	if record.Value != nil {
		message.Value = sarama.ByteEncoder(record.Value)
	}
	for _, header := range record.Headers {
		message.Headers = append(message.Headers, sarama.RecordHeader{Key: []byte(header.Key), Value: header.Value})
	}
	return message
}

func saramaProduce(options map[string]string) error {
	topic := options["prefix"] + "-none"
	var messages []*sarama.ProducerMessage
	for _, record := range must(readRecords(options["records"], topic)) {
		messages = append(messages, saramaMessage(record))
	}
	client, err := saramaClient(options)
	if err != nil {
		return err
	}
	defer client.Close()
	producer, err := sarama.NewSyncProducerFromClient(client)
	if err != nil {
		return err
	}
	defer producer.Close()
	if err := producer.SendMessages(messages); err != nil {
		return err.(sarama.ProducerErrors)[0]
	}
	var acknowledged strings.Builder
	for _, message := range messages {
		fmt.Fprintln(&acknowledged, message.Partition, message.Offset)
	}
	return os.WriteFile(filepath.Join(options["folder"], topic), []byte(acknowledged.String()), 0o644)
}

// A member that reads one partition.
type saramaMember struct {
	read  *segments
	limit int64
	leave func()
}

func (*saramaMember) Setup(session sarama.ConsumerGroupSession) error {
	say("assigned", session.Claims())
	return nil
}

func (*saramaMember) Cleanup(session sarama.ConsumerGroupSession) error {
	session.Commit()
	return nil
}

func (m *saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		record := &kgo.Record{Topic: message.Topic, Partition: message.Partition, Offset: message.Offset,
			Timestamp: message.Timestamp, Key: message.Key, Value: message.Value}
		for _, header := range message.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: string(header.Key), Value: header.Value})
		}
		m.read.add(record)
		session.MarkMessage(message, "")
		if m.read.count == m.limit {
			m.leave()
		}
	}
	return nil
}

func saramaConsume(options map[string]string) error {
	client, err := saramaClient(options)
	if err != nil {
		return err
	}
	defer client.Close()
	group := must(sarama.NewConsumerGroupFromClient(options["group"], client))
	defer group.Close()
	running, leave := context.WithCancel(context.Background())
	defer leave()
	member := &saramaMember{&segments{runs: map[where]*run{}}, must(strconv.ParseInt(options["count"], 10, 64)), leave}
	defer member.read.flush()
	for running.Err() == nil {
		if err := group.Consume(running, strings.Split(options["topics"], ","), member); err != nil {
			return err
		}
	}
	return nil
}
