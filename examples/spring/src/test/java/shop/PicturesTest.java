package shop;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Path;
import leasehold.TestLeasehold;
import leasehold.spring.InProcessLeasehold;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.TestPropertySource;

@SpringBootTest
@TestPropertySource("/test.properties")
@InProcessLeasehold
class PicturesTest {
    @Autowired TestLeasehold leasehold;
    @Autowired SellerController controller;
    @Autowired Sellers sellers;
    @Value("${shop.files}") String folder;

    @Test
    void aDeletedPictureIsQuarantinedAndThenPurged() throws IOException {
        Seller ann = sellerWithPicture();
        String key = ann.getPicture();
        controller.deletePicture(ann.getId());
        assertThat(Path.of(folder, key)).exists();

        leasehold.forward("files"); // the delay has passed
        leasehold.await("files", key);
        assertThat(Path.of(folder, key)).doesNotExist();
        assertThat(Path.of(folder, ".quarantine/~", key)).isNotEmptyDirectory();

        leasehold.forward("files"); // the quarantine has passed
        leasehold.await("files", key);
        assertThat(Path.of(folder, ".quarantine/~", key)).doesNotExist();
    }

    @Test
    void aSharedPictureStays() throws IOException {
        Seller ann = sellerWithPicture();
        Seller bob = new Seller("Bob", "account-2", BigDecimal.ONE);
        bob.setPicture(ann.getPicture());
        sellers.save(bob);
        controller.deletePicture(ann.getId());

        leasehold.forward("files");
        assertThat(leasehold.await("files", ann.getPicture())).isEqualTo("finished");
        assertThat(Path.of(folder, ann.getPicture())).exists();
    }

    @AfterEach
    void emptyTables() {
        sellers.deleteAllInBatch();
    }

    private Seller sellerWithPicture() throws IOException {
        long id = sellers.save(new Seller("Ann", "account-1", BigDecimal.ONE)).getId();
        controller.setPicture(id, new ByteArrayInputStream(new byte[] {1, 2, 3}));
        return sellers.findById(id).orElseThrow();
    }
}
