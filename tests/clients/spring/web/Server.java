package web;

import leasehold.Leasehold;
import leasehold.Run;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** A web application around the snippets of docs/clients/spring.md. It launches their job when it starts. */
@SpringBootApplication
@RestController
public class Server {
    @Autowired private Leasehold client;
    private volatile Run held;

    public static void main(String[] words) {
        SpringApplication.run(Server.class, words);
    }

    @PostMapping("/hold/{name}/{id}")
    void hold(@PathVariable String name, @PathVariable int id) {
        held = client.run("settlement", name).resources("contract/" + id).start();
    }

    @PostMapping("/finish")
    void finish() {
        held.finish();
    }
}
