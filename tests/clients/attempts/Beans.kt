package payouts

import java.util.function.Consumer
import kotlinx.coroutines.flow.flowOf
import leasehold.spring.CurrentRun
import leasehold.spring.Leased

data class Invoice(val payee: String, val lines: Int = 1)

open class Suspending {
    @Leased(kind = "settlement")
    open suspend fun bill() {}
}

open class ReturnsFlow {
    @Leased(kind = "settlement")
    open fun bill() = flowOf(1)
}

open class ReturnsSequence {
    @Leased(kind = "settlement")
    open fun bill() = sequenceOf(1)
}

open class ReturnsLambda {
    @Leased(kind = "settlement")
    open fun bill() = { 1 }
}

open class Blocking : Consumer<String> {
    @Leased(kind = "settlement", name = "#{#name}")
    override fun accept(name: String) = check(CurrentRun.get().name() == name)
}
