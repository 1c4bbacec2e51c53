package shop;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.http.HttpStatus;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.server.ResponseStatusException;

/** In production, let only the seller call it: whoever sets the account gets the money. */
@RestController
class SellerController {
    private static final int ACCOUNT_BYTES = 100;
    private static final int PICTURE_BYTES = 5_000_000;

    private final Sellers sellers;
    private final Path folder;

    SellerController(Sellers sellers, @Value("${shop.files}") String folder) {
        this.sellers = sellers;
        this.folder = Path.of(folder);
    }

    @PutMapping("/sellers/{id}/account")
    @Transactional
    public void setAccount(@PathVariable long id, InputStream body) throws IOException {
        String account = new String(read(body, ACCOUNT_BYTES), StandardCharsets.UTF_8).strip();
        if (account.isEmpty()) {
            throw new ResponseStatusException(HttpStatus.BAD_REQUEST, "the account is empty");
        }
        lock(id).setAccount(account);
    }

    @PutMapping("/sellers/{id}/picture")
    @Transactional
    public void setPicture(@PathVariable long id, InputStream body) throws IOException {
        byte[] picture = read(body, PICTURE_BYTES);
        Seller seller = lock(id);
        String key = "pictures/" + UUID.randomUUID(); // a new key for each upload
        Files.createDirectories(folder.resolve(key).getParent());
        Files.write(folder.resolve(key), picture);
        seller.setPicture(key); // queues the old file
    }

    @DeleteMapping("/sellers/{id}/picture")
    @Transactional
    public void deletePicture(@PathVariable long id) {
        lock(id).setPicture(null); // queues the file
    }

    private Seller lock(long id) {
        return sellers.findForUpdateById(id)
                .orElseThrow(() -> new ResponseStatusException(HttpStatus.NOT_FOUND, "no seller has the id " + id));
    }

    private static byte[] read(InputStream body, int limit) throws IOException {
        byte[] bytes = body.readNBytes(limit + 1);
        if (bytes.length > limit) {
            throw new ResponseStatusException(HttpStatus.BAD_REQUEST, "the body has more than " + limit + " bytes");
        }
        return bytes;
    }
}
