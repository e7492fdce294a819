// usage: go run fair_lock.go DIRECTORY
//
// Takes the fair lock of DIRECTORY. An error ends this process, which removes the entry. A program that goes on after an
// error must remove its entry itself, as fair_lock.py does.
package main

import (
	"fmt"
	"io/fs"
	"log"
	"os"
	"syscall"
)

func check(what string, err error) {
	if err != nil {
		log.Fatalf("%s: %v", what, err)
	}
}

func main() {
	directory := os.Args[1]
	uuid, err := os.ReadFile("/proc/sys/kernel/random/uuid")
	check("cannot name the entry", err)
	me := fmt.Sprintf("-%.36s", uuid)
	check("cannot join the queue", os.MkdirAll(fmt.Sprintf("%s/{seq}{owner=%d}%s", directory, os.Getpid(), me), 0o777))
	mine, _ := fs.Glob(os.DirFS(directory), "*"+me)
	if len(mine) != 1 {
		log.Fatal("the place in the queue is lost")
	}
	turn, err := os.Open(directory + "/" + mine[0] + "/.pact/turn")
	check("the place in the queue is lost", err)
	check("the place in the queue is lost", syscall.Flock(int(turn.Fd()), syscall.LOCK_EX))
	fmt.Println("I hold the lock")
	check("the lock may have been lost", syscall.Flock(int(turn.Fd()), syscall.LOCK_UN))
}
