/* Shows four bugs of jgroups-raft 1.1.4 with its own elections, its default log on disk, and JGroups' transport in memory.
 *
 *     java -cp 'lib/*' jgroups-raft.java read lower-term empty-append older-term
 *
 * lib/ has the jars of jgroups-raft and JGroups. The members keep their logs in a new folder under the current one.
 */
import java.io.DataInput;
import java.io.DataOutput;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.logging.Level;
import java.util.logging.Logger;

import org.jgroups.JChannel;
import org.jgroups.Message;
import org.jgroups.protocols.SHARED_LOOPBACK;
import org.jgroups.protocols.SHARED_LOOPBACK_PING;
import org.jgroups.protocols.UNICAST3;
import org.jgroups.protocols.pbcast.GMS;
import org.jgroups.protocols.pbcast.NAKACK2;
import org.jgroups.protocols.pbcast.STABLE;
import org.jgroups.protocols.raft.ELECTION;
import org.jgroups.protocols.raft.RAFT;
import org.jgroups.raft.StateMachine;
import org.jgroups.stack.Protocol;

class Bugs {
    static final long PATIENCE_MS = 60_000, NEVER_MS = 3_600_000;
    static final List<Member> running = new ArrayList<>();
    static Path logs;

    public static void main(String[] names) throws Exception {
        Logger.getLogger("").setLevel(Level.SEVERE);
        for (String name : names) {
            logs = Files.createTempDirectory(Path.of(".").toAbsolutePath(), "logs-");
            try {
                switch (name) {
                    case "read" -> commitByReading();
                    case "lower-term" -> lowerTheStoredTerm();
                    case "empty-append" -> commitOnAnEmptyAppend();
                    case "older-term" -> commitAnOlderTerm();
                    default -> throw new IllegalArgumentException(name);
                }
            } finally {
                while (!running.isEmpty()) running.remove(running.size() - 1).channel.close();
            }
        }
    }

    static void commitByReading() throws Exception {
        Member a = new Member("A"), b = new Member("B"), c = new Member("C");
        CompletableFuture<byte[]> write = a.writeAlone("x");
        System.out.println("A is cut off. Its write of x is acknowledged: " + write.isDone());
        System.out.println("A reads " + a.read());
        System.out.println("Its write of x is acknowledged: " + (write.isDone() && !write.isCompletedExceptionally()));
        a.stop();
        b.write("y");
        System.out.println("B reads " + b.read());
    }

    static void lowerTheStoredTerm() throws Exception {
        Member a = new Member("A"), b = new Member("B");
        a.write("x");
        a.stop();
        Member c = new Member("C");
        System.out.println("C has stored term " + c.raft.log().currentTerm());
        b.resendUntil(() -> c.raft.lastAppended() == 1);
        System.out.println("C has appended x, and stored term " + c.raft.log().currentTerm());
        b.stop();
        c.stop();
        new Member("C");
        new Member("A");
    }

    static void commitOnAnEmptyAppend() throws Exception {
        Member a = new Member("A"), b = new Member("B"), c = new Member("C");
        a.writeAlone("x");
        a.stop();
        b.write("y");
        Member returned = new Member("A");
        System.out.println("B reads " + b.read());
        await(() -> !returned.applied.isEmpty() && !c.applied.isEmpty());
        System.out.println("A has applied " + returned.applied + ", B " + b.applied + ", and C " + c.applied);
    }

    static void commitAnOlderTerm() throws Exception {
        Member a = new Member("A"), b = new Member("B"), c = new Member("C");
        a.writeAlone("x");
        a.stop();
        b.writeAlone("y");
        b.stop();
        Member secondA = new Member("A");
        secondA.raft.flushCommitTable();  // Only once, since the next request would tell C of the commit.
        await(() -> !secondA.applied.isEmpty());
        System.out.println("A has applied " + secondA.applied);
        secondA.stop();
        Member secondB = new Member("B");
        secondB.resendUntil(() -> !secondB.applied.isEmpty() && !c.applied.isEmpty());
        System.out.println("B has applied " + secondB.applied + ", and C " + c.applied);
    }

    static void await(BooleanSupplier condition) throws Exception {
        long deadline = System.currentTimeMillis() + PATIENCE_MS;
        while (!condition.getAsBoolean()) {
            if (System.currentTimeMillis() > deadline) throw new TimeoutException();
            Thread.sleep(50);
        }
    }

    /** Waits until all running members see each other and, if they are a majority, follow one leader among them. */
    static void settle() throws Exception {
        await(() -> running.stream().allMatch(member -> member.channel.getView().size() == running.size()));
        if (running.size() < 2) return;
        await(() -> running.stream().anyMatch(Member::isFollowedByAll));
        for (Member member : running) {
            if (member.raft.isLeader() && !member.isAnnounced) {
                System.out.println(member.raft.raftId() + " is leader of term " + member.raft.currentTerm());
                member.isAnnounced = true;
            }
        }
    }

    /** Loses what Raft sends. JGroups' views pass below it, so the others notice a stop without a failure detector. */
    public static class Link extends Protocol {
        volatile boolean isCut;

        @Override
        public Object down(Message message) {
            return isCut ? null : down_prot.down(message);
        }
    }

    /** One of the voters A, B and C, from a start to a stop. Its state is the list of the commands that it has applied. */
    static class Member implements StateMachine {
        final List<String> applied = new CopyOnWriteArrayList<>();
        final Link link = new Link();
        final ELECTION election = new ELECTION();
        final RAFT raft = new RAFT();
        final JChannel channel;
        boolean isAnnounced;

        Member(String name) throws Exception {
            SHARED_LOOPBACK transport = new SHARED_LOOPBACK();
            transport.setBindAddress(InetAddress.getLoopbackAddress());
            // These two timers never fire, so that a run takes the same steps on a busy machine.
            election.voteTimeout(NEVER_MS);
            raft.resendInterval(NEVER_MS);
            raft.raftId(name).members(List.of("A", "B", "C")).logDir(logs.toString()).stateMachine(this);
            channel = new JChannel(transport, new SHARED_LOOPBACK_PING(), new NAKACK2(), new UNICAST3(), new STABLE(),
                                   new GMS().printLocalAddress(false), link, election, raft);
            transport.getDiagnosticsHandler().setEnabled(false);  // It would join a multicast group.
            channel.name(name).connect("bugs");
            running.add(this);
            settle();
        }

        void stop() throws Exception {
            channel.close();
            running.remove(this);
            settle();
        }

        boolean isFollowedByAll() {
            return raft.isLeader() && running.stream().allMatch(
                other -> channel.getAddress().equals(other.raft.leader()) && !other.election.isVotingThreadRunning());
        }

        void write(String command) throws Exception {
            raft.set(command.getBytes(), 0, command.length(), PATIENCE_MS, TimeUnit.MILLISECONDS);
        }

        /** Cuts this leader off, and has it append the first entry of its log. */
        CompletableFuture<byte[]> writeAlone(String command) throws Exception {
            link.isCut = true;
            CompletableFuture<byte[]> write = raft.setAsync(command.getBytes(), 0, command.length());
            await(() -> raft.lastAppended() == 1);
            return write;
        }

        String read() throws Exception {
            return new String(raft.get(new byte[0], 0, 0, PATIENCE_MS, TimeUnit.MILLISECONDS));
        }

        /** Does what an idle leader does after each `resend_interval`. */
        void resendUntil(BooleanSupplier condition) throws Exception {
            await(() -> {
                raft.flushCommitTable();
                return condition.getAsBoolean();
            });
        }

        /** An empty command is a read. */
        @Override
        public byte[] apply(byte[] command, int offset, int length, boolean needsResponse) {
            if (length > 0) applied.add(new String(command, offset, length));
            return applied.toString().getBytes();
        }

        // No log here grows large enough for a snapshot.
        @Override
        public void readContentFrom(DataInput snapshot) {}

        @Override
        public void writeContentTo(DataOutput snapshot) {}
    }
}
