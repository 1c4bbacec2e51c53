package leasehold.spring;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import leasehold.internal.link.Wire;
import software.amazon.awssdk.services.s3.model.CopyObjectRequest;
import software.amazon.awssdk.services.s3.model.GetObjectAclResponse;
import software.amazon.awssdk.services.s3.model.Grant;
import software.amazon.awssdk.services.s3.model.Grantee;
import software.amazon.awssdk.services.s3.model.Permission;
import software.amazon.awssdk.services.s3.model.S3Exception;

/**
 * Who may access an object of S3.
 *
 * @param options the options of a copy that give it this ACL. The Python client writes the same JSON
 */
record S3Access(ObjectNode options) {
    /** This entry in the metadata of a quarantined object records who could read the object before. */
    static final String METADATA_KEY = "leasehold-access";
    static final S3Access PRIVATE = new S3Access(Wire.object());
    private static final Pattern PUBLIC = Pattern.compile("public-read|authenticated-read|/groups/global/");
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Map<Permission, String> OPTIONS = Map.of(Permission.READ, "GrantRead",
            Permission.READ_ACP, "GrantReadACP", Permission.WRITE_ACP, "GrantWriteACP",
            Permission.FULL_CONTROL, "GrantFullControl");

    /** A bucket whose ACLs are disabled says that only the owner has access, and refuses any grant. */
    static S3Access of(GetObjectAclResponse acl) {
        List<Grantee> grantees = acl.grants().stream().map(Grant::grantee).toList();
        if (grantees.stream().allMatch(grantee -> grantee.id() != null && grantee.id().equals(acl.owner().id()))) {
            return PRIVATE;
        }
        ObjectNode options = Wire.object();
        OPTIONS.forEach((permission, option) -> {
            List<String> names = acl.grants().stream().filter(grant -> grant.permission() == permission)
                    .map(grant -> nameOf(grant.grantee())).toList();
            if (!names.isEmpty()) {
                options.put(option, String.join(", ", names));
            }
        });
        return new S3Access(options);
    }

    static S3Access parse(String json) {
        try {
            return new S3Access(JSON.readValue(json, ObjectNode.class));
        } catch (JsonProcessingException error) {
            throw new IllegalArgumentException("the metadata " + METADATA_KEY + " must be a JSON object", error);
        }
    }

    String format() {
        return options.toString();
    }

    boolean isPrivate() {
        return options.isEmpty();
    }

    /** By now, the bucket may block public ACLs, or have none. */
    boolean isRefusedBy(S3Exception error) {
        if (error.statusCode() == 403) {
            return PUBLIC.matcher(format()).find();
        }
        return !isPrivate() && "AccessControlListNotSupported".equals(error.awsErrorDetails().errorCode());
    }

    void applyTo(CopyObjectRequest.Builder copy) {
        copy.acl(option("ACL")).grantRead(option("GrantRead")).grantReadACP(option("GrantReadACP"))
                .grantWriteACP(option("GrantWriteACP")).grantFullControl(option("GrantFullControl"));
    }

    private String option(String name) {
        return options.path(name).textValue();
    }

    private static String nameOf(Grantee grantee) {
        return grantee.uri() != null ? "uri=\"" + grantee.uri() + "\"" : "id=\"" + grantee.id() + "\"";
    }
}
