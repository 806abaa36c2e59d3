package weir.host;

import java.util.Collection;
import java.util.List;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.runtime.state.internal.InternalKvState.StateIncrementalVisitor;
import org.apache.flink.runtime.state.internal.InternalListState;

/** Gives a program on the heap backend an ArrayList, as Flink does, also where the state keeps a {@link LargeList}. */
record SharingListState<K, N, T>(InternalListState<K, N, T> state) implements InternalListState<K, N, T> {
    @Override
    public Iterable<T> get() throws Exception {
        return getInternal();
    }

    @Override
    public List<T> getInternal() throws Exception {
        List<T> list = state.getInternal();
        return list instanceof LargeList<T> large ? large.share() : list;
    }

    @Override
    public void add(T element) throws Exception {
        state.add(element);
    }

    @Override
    public void addAll(List<T> elements) throws Exception {
        state.addAll(elements);
    }

    @Override
    public void update(List<T> elements) throws Exception {
        state.update(elements);
    }

    @Override
    public void updateInternal(List<T> elements) throws Exception {
        state.updateInternal(elements);
    }

    @Override
    public void clear() {
        state.clear();
    }

    @Override
    public void mergeNamespaces(N target, Collection<N> sources) throws Exception {
        state.mergeNamespaces(target, sources);
    }

    @Override
    public void setCurrentNamespace(N namespace) {
        state.setCurrentNamespace(namespace);
    }

    @Override
    public TypeSerializer<K> getKeySerializer() {
        return state.getKeySerializer();
    }

    @Override
    public TypeSerializer<N> getNamespaceSerializer() {
        return state.getNamespaceSerializer();
    }

    @Override
    public TypeSerializer<List<T>> getValueSerializer() {
        return state.getValueSerializer();
    }

    @Override
    public byte[] getSerializedValue(byte[] key, TypeSerializer<K> keys, TypeSerializer<N> namespaces, TypeSerializer<List<T>> values) throws Exception {
        return state.getSerializedValue(key, keys, namespaces, values);
    }

    @Override
    public StateIncrementalVisitor<K, N, List<T>> getStateIncrementalVisitor(int recommendedCount) {
        return state.getStateIncrementalVisitor(recommendedCount);
    }
}
