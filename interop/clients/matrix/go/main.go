// franz-go and sarama; ../README.md describes the arguments and the output.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

var out = bufio.NewWriter(os.Stdout)

func main() {
	options := map[string]string{}
	for _, argument := range os.Args[2:] {
		name, value, _ := strings.Cut(argument, "=")
		options[name] = value
	}
	modes := map[string]func(map[string]string) error{
		"connect": connect, "produce": produce, "consume": consume, "offsets": offsets,
	}
	if options["library"] == "sarama" {
		modes = saramaModes
	}
	err := modes[os.Args[1]](options)
	out.Flush()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func client(options map[string]string, more ...kgo.Opt) (*kgo.Client, error) {
	more = append(more, readLogin(options).franzGo()...)
	return kgo.NewClient(append(more, kgo.SeedBrokers(options["bootstrap"]))...)
}
