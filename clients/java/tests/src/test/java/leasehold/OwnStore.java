package leasehold;

import java.util.function.Consumer;

/** An application's own store, with only the methods that it must have. Its files are in a real folder. */
class OwnStore implements Store {
    private final Store folder;

    OwnStore(Store folder) {
        this.folder = folder;
    }

    @Override
    public void delete(String key) throws Exception {
        folder.delete(key);
    }

    @Override
    public boolean exists(String key) throws Exception {
        return folder.exists(key);
    }

    @Override
    public void move(String source, String target) throws Exception {
        folder.move(source, target);
    }

    @Override
    public void list(String prefix, Consumer<Listed> each) throws Exception {
        folder.list(prefix, each);
    }
}
