package leasehold.spring;

import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import leasehold.Store;
import leasehold.internal.files.Quarantine;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import org.springframework.util.Assert;
import org.springframework.util.StringUtils;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CopyObjectRequest;
import software.amazon.awssdk.services.s3.model.CopyObjectResult;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.MetadataDirective;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * A bucket of S3, or of a store with the same API. The application must have {@code software.amazon.awssdk:s3}.
 *
 * <p>A file that is moved keeps its storage class and its KMS key. It is private in the quarantine, and gets its ACL
 * back when it is restored. S3 copies at most 5 GB in one call, so the move of a larger file fails, and the file stays.
 */
public final class S3Store implements Store {
    private final S3Client s3;
    private final String bucket;

    /** The store never closes the client. */
    public S3Store(S3Client s3, String bucket) {
        Assert.notNull(s3, "an S3Store needs an S3Client");
        Assert.hasText(bucket, "an S3Store needs the name of a bucket");
        this.s3 = s3;
        this.bucket = bucket;
    }

    @Override
    public void delete(String key) {
        s3.deleteObject(request -> request.bucket(bucket).key(key));
    }

    @Override
    public boolean exists(String key) {
        try {
            s3.headObject(request -> request.bucket(bucket).key(key));
            return true;
        } catch (NoSuchKeyException missing) {
            // The answer to HEAD is the same if the whole bucket is missing. A listing fails in that case.
            s3.listObjectsV2(request -> request.bucket(bucket).prefix(key).maxKeys(1).encodingType(EncodingType.URL));
            return false;
        }
    }

    /** The copy gets its ACL, or the note of it, in the same call, so that no crash loses the ACL. */
    @Override
    public void move(String source, String target) {
        HeadObjectResponse old = s3.headObject(request -> request.bucket(bucket).key(source));
        Map<String, String> metadata = new HashMap<>(old.metadata());
        String noted = metadata.remove(S3Access.METADATA_KEY);
        S3Access access = noted != null ? S3Access.parse(noted) : accessOf(source);
        CopyObjectRequest.Builder copy = CopyObjectRequest.builder().sourceBucket(bucket).sourceKey(source)
                .destinationBucket(bucket).destinationKey(target)
                .storageClass(old.storageClassAsString())
                .serverSideEncryption(old.serverSideEncryptionAsString()).ssekmsKeyId(old.ssekmsKeyId());
        boolean isIntoQuarantine = Quarantine.originalOf(target) != null;
        if (isIntoQuarantine && !access.isPrivate()) {
            metadata.put(S3Access.METADATA_KEY, access.format());
        }
        if (!metadata.equals(old.metadata())) {
            replaceMetadata(copy, old, metadata);
        }
        copyWithAccess(copy.build(), isIntoQuarantine ? S3Access.PRIVATE : access);
        delete(source);
    }

    @Override
    public void putProbe(String key) {
        s3.putObject(request -> request.bucket(bucket).key(key), RequestBody.fromString("probe"));
    }

    @Override
    public void list(String folder, Consumer<Listed> each) {
        // XML cannot hold a key's control characters. The SDK decodes the keys.
        s3.listObjectsV2Paginator(request -> request.bucket(bucket).prefix(folder).encodingType(EncodingType.URL))
                .contents()
                .forEach(object -> each.accept(new Listed(object.key(), object.size(), object.lastModified())));
    }

    @Override
    public void storedVersions(String prefix, BiConsumer<String, String> each) {
        s3.listObjectVersionsPaginator(request -> request.bucket(bucket).prefix(prefix).encodingType(EncodingType.URL))
                .versions().forEach(version -> each.accept(version.key(), version.versionId()));
    }

    @Override
    public void deleteStoredVersion(String key, String version) {
        s3.deleteObject(request -> request.bucket(bucket).key(key).versionId(version));
    }

    private void copyWithAccess(CopyObjectRequest request, S3Access access) {
        try {
            copy(request.copy(access::applyTo));
        } catch (S3Exception error) {
            if (!access.isRefusedBy(error)) {
                throw error;
            }
            copy(request);
            Link.LOG.warn(Messages.RESTORED_WITHOUT_ACCESS.of(request.destinationKey(), access.format()));
        }
    }

    /** S3 sends the status 200 before it copies, and may then give up without a word. */
    private void copy(CopyObjectRequest request) {
        CopyObjectResult result = s3.copyObject(request).copyObjectResult();
        if (result == null || !StringUtils.hasText(result.eTag())) {
            throw SdkClientException.create(Messages.COPY_UNCONFIRMED.of(request.sourceKey()));
        }
    }

    private S3Access accessOf(String key) {
        try {
            return S3Access.of(s3.getObjectAcl(request -> request.bucket(bucket).key(key)));
        } catch (S3Exception error) {
            if (error.statusCode() != 501) { // A store without ACLs answers "not implemented".
                throw error;
            }
            return S3Access.PRIVATE;
        }
    }

    /** A copy with new metadata loses every header that the request does not repeat. */
    private static void replaceMetadata(CopyObjectRequest.Builder copy, HeadObjectResponse old,
            Map<String, String> metadata) {
        copy.metadataDirective(MetadataDirective.REPLACE).metadata(metadata)
                .contentType(old.contentType()).contentEncoding(old.contentEncoding())
                .contentLanguage(old.contentLanguage()).contentDisposition(old.contentDisposition())
                .cacheControl(old.cacheControl()).websiteRedirectLocation(old.websiteRedirectLocation());
        old.sdkHttpResponse().firstMatchingHeader("Expires")
                .ifPresent(expires -> copy.overrideConfiguration(request -> request.putHeader("Expires", expires)));
    }
}
