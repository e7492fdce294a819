// load PATH: one of the readers of table.py.
package main

import (
	"fmt"
	"os"
)

func main() {
	for i := 0; i < 4; i++ {
		go func() {
			for {
				if text, err := os.ReadFile(os.Args[1]); err != nil {
					fmt.Printf("!%v\n", err)
				} else {
					fmt.Printf("%s\n", text)
				}
			}
		}()
	}
	select {}
}
