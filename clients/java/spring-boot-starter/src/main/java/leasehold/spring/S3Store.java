package leasehold.spring;

import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import leasehold.Store;
import org.springframework.util.Assert;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.GetObjectAclResponse;
import software.amazon.awssdk.services.s3.model.Grant;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.Permission;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * A bucket of S3, or of a store with the same API. The application must have {@code software.amazon.awssdk:s3}.
 *
 * <p>A file that is moved keeps its ACL, its storage class and its KMS key. S3 copies at most 5 GB in one call, so the
 * move of a larger file fails, and the file stays.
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
            s3.listObjectsV2(request -> request.bucket(bucket).prefix(key).maxKeys(1));
            return false;
        }
    }

    /** The copy gets its ACL in the same call, so that no crash leaves a copy without the ACL. */
    @Override
    public void move(String source, String target) {
        HeadObjectResponse old = s3.headObject(request -> request.bucket(bucket).key(source));
        List<Grant> grants = grantsOf(source);
        s3.copyObject(request -> request.sourceBucket(bucket).sourceKey(source)
                .destinationBucket(bucket).destinationKey(target)
                .storageClass(old.storageClassAsString())
                .serverSideEncryption(old.serverSideEncryptionAsString()).ssekmsKeyId(old.ssekmsKeyId())
                .grantRead(grantees(grants, Permission.READ))
                .grantReadACP(grantees(grants, Permission.READ_ACP))
                .grantWriteACP(grantees(grants, Permission.WRITE_ACP))
                .grantFullControl(grantees(grants, Permission.FULL_CONTROL)));
        delete(source);
    }

    @Override
    public void putProbe(String key) {
        s3.putObject(request -> request.bucket(bucket).key(key), RequestBody.fromString("probe"));
    }

    @Override
    public void list(String folder, Consumer<Listed> each) {
        s3.listObjectsV2Paginator(request -> request.bucket(bucket).prefix(folder)).contents()
                .forEach(object -> each.accept(new Listed(object.key(), object.size(), object.lastModified())));
    }

    @Override
    public void storedVersions(String prefix, BiConsumer<String, String> each) {
        s3.listObjectVersionsPaginator(request -> request.bucket(bucket).prefix(prefix)).versions()
                .forEach(version -> each.accept(version.key(), version.versionId()));
    }

    @Override
    public void deleteStoredVersion(String key, String version) {
        s3.deleteObject(request -> request.bucket(bucket).key(key).versionId(version));
    }

    /** Empty if only the owner has access. A bucket whose ACLs are disabled says so, and refuses any grant. */
    private List<Grant> grantsOf(String key) {
        try {
            GetObjectAclResponse acl = s3.getObjectAcl(request -> request.bucket(bucket).key(key));
            boolean isPrivate = acl.grants().stream()
                    .allMatch(grant -> grant.grantee().id() != null && grant.grantee().id().equals(acl.owner().id()));
            return isPrivate ? List.of() : acl.grants();
        } catch (S3Exception error) {
            if (error.statusCode() != 501) { // A store without ACLs answers "not implemented".
                throw error;
            }
            return List.of();
        }
    }

    private static String grantees(List<Grant> grants, Permission permission) {
        List<String> names = grants.stream().filter(grant -> grant.permission() == permission).map(Grant::grantee)
                .map(to -> to.uri() != null ? "uri=\"" + to.uri() + "\"" : "id=\"" + to.id() + "\"").toList();
        return names.isEmpty() ? null : String.join(", ", names);
    }
}
